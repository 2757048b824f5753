# A web farm that scales: docker compose up -d --scale web=8. See cli/manual/containers.md.
x-confined: &confined
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

x-member: &member
  SYNCLINE_KEY_FILE: /etc/syncline/key
  SYNCLINE_DISCOVER: web,archive

x-key: &key
  source: syncline
  target: /etc/syncline/key

services:
  # The persistent member. It keeps the files and their history, and no site runs on it.
  archive:
    <<: *confined
    image: localhost/syncline:latest
    # Only root can read a key file that is closed to all users but you.
    user: "0:0"
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, FSETID, LEASE]
    environment:
      <<: *member
      SYNCLINE_NAME: archive
      SYNCLINE_ARCHIVE: "true"
      SYNCLINE_EPHEMERAL: "false"
      SYNCLINE_BOOTSTRAP: "true"
      SYNCLINE_HTTP: 0.0.0.0:7441
    # Syncline's web page. For its address: docker compose exec archive syncline ui
    ports: ["127.0.0.1:7441:7441"]
    secrets: [*key]
    volumes: ["archive:/data"]

  # nginx, PHP and an ephemeral member. Each replica has a disk of its own.
  web:
    <<: *confined
    image: localhost/syncline-web:latest
    build:
      context: .
      target: web
      args:
        # The application's directory for uploads, below site/.
        UPLOADS: ${UPLOADS:-uploads}
    # Only Syncline and the script web-server have these. nginx and PHP run as www-data.
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, FSETID, LEASE, KILL, SETGID, SETUID]
    environment: *member
    secrets: [*key]
    tmpfs: ["/tmp:mode=1777", "/var/lib/nginx:mode=1777"]
    # All replicas run on one machine, so they can share PHP's sessions, with their locks.
    volumes: ["sessions:/var/lib/sessions"]
    # The archive stops last, so that the web servers can hand over to it.
    depends_on: [archive]
    # 3 s for the balancer, 10 s for the last requests, and 25 s for the node to hand over.
    stop_grace_period: 45s

  balancer:
    <<: *confined
    image: localhost/syncline-balancer:latest
    build: {context: ., target: balancer}
    environment:
      UPLOADS_URL: /${UPLOADS:-uploads}/
    ports: ["127.0.0.1:8080:8080"]

volumes:
  archive:
  sessions:

secrets:
  syncline:
    file: syncline.key
