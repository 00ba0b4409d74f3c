#!/bin/bash -e
# Runs smoke tests in containers, and branches on their exit codes.
serai compose up

serai compose run --rm -e CODE=3 web sh -c 'exit $CODE' || echo "result: run exits with $?"
serai compose exec -T web sh -c 'exit 4' || echo "result: exec exits with $?"
serai compose exec -T typo true || echo "result: an unknown service exits with $?"
echo "result: the log has $(serai compose logs --tail 10 web | grep -o 'started.*')"
