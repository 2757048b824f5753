# shellcheck shell=bash
# The program knows its commands. Where it offers nothing, bash offers files.
_syncline() {
  mapfile -t COMPREPLY < <(syncline __complete "${COMP_WORDS[@]:1:COMP_CWORD}" | cut -f1)
}
complete -o default -F _syncline syncline
