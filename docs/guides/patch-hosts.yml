# Reboots the etcd hosts one at a time. See patch-hosts.md.
- name: Reboot the etcd hosts
  hosts: etcd
  become: true
  gather_facts: false
  serial: 1
  tasks:
    # Install the updates here, before the drain.

    - name: Wait until this host may go down
      ansible.builtin.command: etcd-agent drain

    - name: Reboot
      ansible.builtin.reboot:

    - name: Wait until the member serves again
      ansible.builtin.command: etcd-agent status
      register: member
      until: member.rc == 0
      retries: 60
      changed_when: false
