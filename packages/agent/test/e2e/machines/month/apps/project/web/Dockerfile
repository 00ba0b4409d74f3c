FROM python:3.13-alpine
USER nobody
HEALTHCHECK --interval=2s --retries=2 CMD wget -qO- http://127.0.0.1:8000/health
CMD ["python3", "/app/app.py", "web"]
COPY app.py code /app/
