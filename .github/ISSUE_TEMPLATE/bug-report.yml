name: Bug report
description: Syncline does something wrong, or the manual misled you.
body:
  - type: markdown
    attributes:
      value: Please do not report a vulnerability here. SECURITY.md says where to report it.
  - type: textarea
    id: what-happened
    attributes:
      label: What happened?
      description: Say what you did, what you expected, and what happened instead.
    validations:
      required: true
  - type: textarea
    id: doctor
    attributes:
      label: Output of `syncline doctor --report`
      description: >-
        Run it as root on the affected server. It contains no keys and no file contents, but it
        names servers, addresses and paths, so read it before you post it. If Syncline does not run
        at all, paste the error and the output of `syncline version`.
      render: text
    validations:
      required: true
  - type: textarea
    id: setup
    attributes:
      label: Your setup
      description: How many servers, and which load balancer, web server and application?
  - type: textarea
    id: log
    attributes:
      label: Log
      description: Paste what `journalctl -u synclined` shows for the time of the problem.
      render: text
