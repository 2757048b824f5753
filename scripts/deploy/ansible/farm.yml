# Makes the hosts of the group "syncline" one cluster. See cli/manual/install.md.
- name: Keep the upload folder equal on all servers
  hosts: syncline
  become: true
  roles: [syncline]
