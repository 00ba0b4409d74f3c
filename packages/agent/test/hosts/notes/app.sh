#!/bin/sh
# SPDX-License-Identifier: MPL-2.0
# The site's CGI script.
printf 'Content-Type: text/plain\r\n\r\n'
exec 2>&1
case $PATH_INFO in
  /add) psql -qc "INSERT INTO notes VALUES ($QUERY_STRING)" && echo stored ;;
  /list) psql -Atc 'SELECT to_json(ARRAY(SELECT id FROM notes ORDER BY id))' ;;
  /allocate) dd if=/dev/zero of=/dev/null bs="$QUERY_STRING" count=1; echo "exit $?" ;;
esac
