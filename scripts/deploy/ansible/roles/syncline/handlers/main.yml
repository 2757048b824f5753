- name: Restart the node
  ansible.builtin.systemd:
    name: synclined
    state: restarted
    daemon_reload: true
  throttle: 1
  # With a malformed key the node waits for a better one, and systemd waits for the node.
  timeout: "{{ syncline_ready_seconds }}"
  when: not ansible_check_mode
