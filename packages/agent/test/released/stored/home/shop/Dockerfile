FROM scratch
COPY serve /serve
CMD ["sh", "/serve"]
