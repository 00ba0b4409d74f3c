FROM postgres:17-bookworm
COPY requirements.txt /etc/patroni/
RUN apt-get update && apt-get install -y --no-install-recommends python3-pip \
  && pip install --no-cache-dir --break-system-packages -r /etc/patroni/requirements.txt
COPY patroni.yml /etc/patroni/
COPY load-dump start-member /usr/local/bin/
ENV PATRONICTL_CONFIG_FILE=/etc/patroni/patroni.yml
USER postgres
STOPSIGNAL SIGTERM
ENTRYPOINT ["start-member"]
