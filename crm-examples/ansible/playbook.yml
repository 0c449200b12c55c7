# Run with: ansible-playbook -i inventory.yml playbook.yml
- name: Deploy highly available Redis
  hosts: redis
  become: true
  gather_subset: ["!all", network]  # With the minimal ones, these are all the facts that the role needs.
  roles:
    - redis_ha
