FROM nginx:1
COPY nginx.conf /etc/
CMD ["nginx", "-e", "stderr", "-c", "/etc/nginx.conf"]
