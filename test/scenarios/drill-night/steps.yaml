- cron
- break hung
# Untested guests come first, and all guests are tested within the night.
- run drill --all --for 4h --log-level error
- expect exit 1
- 'expect said /app-45: would recover in/'
- cron
- expect copies app 1
- expect copies app-45 1
- expect copies hung 1
