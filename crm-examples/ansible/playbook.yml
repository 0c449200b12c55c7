# Run with: ansible-playbook -i inventory.yml playbook.yml
- name: Deploy highly available Redis
  hosts: redis
  become: true
  roles:
    - redis_ha
