FROM python:3.13-alpine
COPY app.py /app/
USER nobody
HEALTHCHECK --interval=2s --retries=3 --start-period=2m CMD wget -qO- http://127.0.0.1:8000
CMD ["python3", "-m", "gunicorn", "--bind=0.0.0.0:8000", "--chdir=/app", "--preload", "app:app"]
