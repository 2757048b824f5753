# Required: the .deb of scripts/package on the control machine, and the output of `syncline key new`.
# For a cluster that exists, use `syncline key issue`.
syncline_package: ""
syncline_key: ""

syncline_folder: /srv/uploads
# The owner and group of the folder, if the role has to create it.
syncline_folder_owner: www-data
syncline_folder_group: www-data

# Up to 16 names or addresses at which a node looks for the others: by default, those of Ansible.
syncline_discover: >-
  [{% for host in groups['syncline'][:16] %}"{{ hostvars[host].ansible_host | default(host) }}",{% endfor %}]

# The host whose folder is the truth for a new cluster. Give it once, with -e. In an inventory it
# would one day make an empty replacement of that host serve its folder.
syncline_bootstrap_on: ""

# Further variables for the node. For example, {SYNCLINE_HEALTH_PORT: "open+web:80"} lets the load
# balancer check the servers on TCP port 7440.
syncline_environment: {}

# How long a server may take to get all files.
syncline_ready_seconds: 600
