# The web server and the balancer of compose.yaml.
FROM localhost/syncline:latest AS syncline

FROM debian:13 AS balancer
RUN apt-get update && apt-get install -y --no-install-recommends haproxy && apt-get clean
COPY haproxy.cfg /etc/haproxy/haproxy.cfg
USER haproxy
STOPSIGNAL SIGUSR1
CMD ["haproxy", "-W", "-db", "-f", "/etc/haproxy/haproxy.cfg"]

FROM debian:13 AS web
# Add what your application needs.
RUN apt-get update && apt-get install -y --no-install-recommends nginx-light php8.4-fpm \
        php8.4-curl php8.4-gd php8.4-intl php8.4-mbstring php8.4-mysql php8.4-xml php8.4-zip \
        ca-certificates && \
    apt-get clean && install -d -m 700 /etc/syncline
COPY --from=syncline /opt/syncline /opt/syncline
COPY nginx.conf php-fpm.conf confirm-uploads.php /etc/web/
COPY php.ini /etc/php/8.4/fpm/conf.d/90-web.ini
COPY web-server /usr/local/bin/
COPY site /var/www/site
ARG UPLOADS=uploads
RUN web-server build "$UPLOADS"
ENV PATH=/opt/syncline/bin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    SYNCLINE_HOME=/data/home SYNCLINE_FOLDER=/data/uploads UPLOADS_URL=/$UPLOADS/
VOLUME /data
HEALTHCHECK --interval=5s --start-period=1h CMD ["web-server", "check"]
CMD ["web-server"]
