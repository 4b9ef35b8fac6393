# npm puts node_modules/.bin first on the PATH, so a `node` there that no longer runs would keep
# bootstrap.mjs from repairing it. package.json ignores a failure here, because Windows has no sh
# and must still reach the message about WSL.
case $({ node_modules/.bin/node --version || :; } 2>/dev/null </dev/null) in
  v[2-9][0-9].*) ;;
  *) rm -f node_modules/.bin/node ;;
esac
