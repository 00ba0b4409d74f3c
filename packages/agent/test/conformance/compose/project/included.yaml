services:
  included:
    image: serai/test:1
    init: true
    labels: { probe: included }
    command: sh -c "echo ${QUOTED:-unset}; cat /Other; echo end; sleep 999"
    volumes: ["./Other:/Other:ro"]
