- name: Check the variables
  ansible.builtin.assert:
    that:
      - syncline_package | length > 0
      - syncline_key | length > 0
      - syncline_bootstrap_on in [''] + groups['all']
    fail_msg: Set syncline_package and syncline_key. syncline_bootstrap_on must be a host's name.
    quiet: true

- name: Ask a node that runs already
  ansible.builtin.command: syncline status --json
  register: syncline_status
  changed_when: false
  failed_when: false
  check_mode: false

# Another key or folder would stop the sync on every server. A key starts with "syncline-", one
# byte for its version, and the cluster's id, which is no secret. Both paths are resolved, because
# the node reports its folder with the symlinks that it was given.
- name: Check that the key and the folder are those of that node
  vars:
    node: "{{ syncline_status.stdout | from_json }}"
  ansible.builtin.shell: |
    id=$(printf %s {{ (syncline_key | trim)[9:33] | quote }} | basenc --base64url --decode |
      od -An -v -tx1 -j1 -N16 | tr -d ' \n')
    if [ "$id" != {{ node.cluster | quote }} ]; then
      echo "syncline_key is of another cluster; for this one, run: syncline key issue" >&2
      exit 1
    fi
    folder={{ node.folders[0].path | quote }}
    if [ "$(realpath -m {{ syncline_folder | quote }})" != "$(realpath -m "$folder")" ]; then
      echo "syncline_folder is not this server's; set it to $folder" >&2
      exit 1
    fi
  when: syncline_status.rc == 0
  any_errors_fatal: true
  changed_when: false
  check_mode: false

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ syncline_package }}"
    dest: /var/cache/syncline.deb
    mode: "644"

- name: Install the package
  ansible.builtin.apt:
    deb: /var/cache/syncline.deb

- name: Make the directories for the settings
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    mode: "755"
  loop: [/etc/syncline, /etc/systemd/system/synclined.service.d]

# The rights of a folder that exists are synced, so the role leaves them alone.
# `install -d` would follow a symlink that a running site puts in the folder's place.
- name: Make the folder
  ansible.builtin.shell:
    cmd: |
      folder={{ syncline_folder | regex_replace('/+$', '') | quote }}
      umask 022 && mkdir -p "$(dirname "$folder")" && mkdir "$folder" &&
        chown -h {{ syncline_folder_owner | quote }}:{{ syncline_folder_group | quote }} "$folder"
    creates: "{{ syncline_folder }}"

- name: Write the key
  ansible.builtin.copy:
    content: "{{ syncline_key | trim }}\n"
    dest: /etc/syncline/key
    mode: "600"
  no_log: true
  notify: Restart the node

- name: Write the service's settings
  ansible.builtin.template:
    src: farm.conf.j2
    dest: /etc/systemd/system/synclined.service.d/farm.conf
    mode: "644"
  notify: Restart the node

- name: Apply new settings
  ansible.builtin.meta: flush_handlers

- name: Start the node
  ansible.builtin.systemd:
    name: synclined
    enabled: true
    state: started
  # A dry run on a new server has installed no service.
  when: not ansible_check_mode

- name: Bootstrap a new cluster
  ansible.builtin.shell: syncline ready || { syncline bootstrap && echo bootstrapped; }
  register: syncline_bootstrap
  changed_when: "'bootstrapped' in syncline_bootstrap.stdout"
  when: inventory_hostname == syncline_bootstrap_on

- name: Wait until the node is ready
  ansible.builtin.command: syncline ready
  register: syncline_ready
  until: syncline_ready.rc == 0
  retries: "{{ syncline_ready_seconds | int // 2 }}"
  delay: 2
  changed_when: false
  when: not ansible_check_mode
