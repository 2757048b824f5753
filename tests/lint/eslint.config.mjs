import js from "../../build/linters/node_modules/@eslint/js/src/index.js";

export default [
  js.configs.recommended,
  // The page's scripts share their top-level names, so tsc judges those.
  {rules: {"no-undef": "off", "no-unused-vars": ["error", {varsIgnorePattern: "."}]}},
];
