#!/bin/bash -e
# Pipes its steps to a shell, as `ssh host bash <<E` does.
serai compose up

cat <<'E' | bash -e
serai compose run --rm -interactive=false web echo "result: migrated"
echo "result: deployed"
E
