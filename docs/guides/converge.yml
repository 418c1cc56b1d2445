# Creates or changes the cluster that cluster.yaml describes. See ansible.md.
- name: Manage the etcd cluster
  hosts: localhost
  gather_facts: false
  vars:
    etcd_topology: "{{ playbook_dir }}/cluster.yaml"
    etcd_options: [] # for example: [--user, ops]
  tasks:
    - name: Converge to the topology
      ansible.builtin.command:
        argv: >-
          {{ ['coordinator', 'apply', '-f', etcd_topology, '-o', 'json']
             + ['--dry-run' if ansible_check_mode else '--yes'] + etcd_options }}
      check_mode: false
      register: converge
      # A request that is refused before the first stage prints no document.
      changed_when: converge.stdout != '' and (converge.stdout | from_json).changed
