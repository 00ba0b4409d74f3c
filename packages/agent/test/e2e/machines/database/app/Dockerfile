FROM postgres:17-bookworm
COPY writer.py /
USER nobody
CMD ["python3", "/writer.py"]
