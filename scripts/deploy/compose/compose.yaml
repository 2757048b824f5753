# A web farm that scales: docker compose up -d --scale web=8. See cli/manual/compose.md.
x-confined: &confined
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

x-member: &member
  SYNCLINE_KEY_FILE: /run/secrets/syncline
  SYNCLINE_DISCOVER: web,archive

services:
  # The persistent member. It keeps the files while no web server runs.
  archive:
    <<: *confined
    image: localhost/syncline:latest
    environment:
      <<: *member
      SYNCLINE_NAME: archive
      SYNCLINE_EPHEMERAL: "false"
      SYNCLINE_BOOTSTRAP: "true"
    secrets: [syncline]
    volumes: ["archive:/data"]

  # nginx, PHP and an ephemeral member. Each replica has a disk of its own.
  web:
    <<: *confined
    image: localhost/syncline-web:latest
    build: {context: ., target: web}
    environment: *member
    secrets: [syncline]
    tmpfs: ["/tmp:mode=1777", "/var/lib/nginx:mode=1777"]
    # The archive stops last, so that the web servers can hand over to it.
    depends_on: [archive]
    # 10 s for the last requests, and 25 s for the node to hand over.
    stop_grace_period: 40s

  balancer:
    <<: *confined
    image: localhost/syncline-balancer:latest
    build: {context: ., target: balancer}
    ports: ["127.0.0.1:8080:8080"]

volumes:
  archive:

secrets:
  syncline:
    file: syncline.key
