# The web server and the balancer of compose.yaml.
FROM localhost/syncline:latest AS syncline

FROM debian:12 AS balancer
RUN apt-get update && apt-get install -y --no-install-recommends haproxy && apt-get clean
COPY haproxy.cfg /etc/haproxy/haproxy.cfg
USER haproxy
STOPSIGNAL SIGUSR1
CMD ["haproxy", "-W", "-db", "-f", "/etc/haproxy/haproxy.cfg"]

FROM debian:12 AS web
RUN apt-get update && apt-get install -y --no-install-recommends nginx-light php8.2-fpm && \
    apt-get clean && install -d -o www-data -g www-data /data
COPY --from=syncline /opt/syncline /opt/syncline
COPY nginx.conf php-fpm.conf /etc/web/
COPY web-server /usr/local/bin/
COPY site /var/www/site
ENV PATH=/opt/syncline/bin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    SYNCLINE_HOME=/data/home SYNCLINE_FOLDER=/data/uploads
USER www-data
VOLUME /data
HEALTHCHECK --interval=5s --start-period=1h CMD ["web-server", "check"]
CMD ["web-server"]
