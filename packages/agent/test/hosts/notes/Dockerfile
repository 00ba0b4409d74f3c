FROM notes-base:1
COPY app.sh /www/cgi-bin/app
ARG VERSION
RUN echo $VERSION >/www/version
CMD ["httpd", "-f", "-p", "8080", "-h", "/www"]
