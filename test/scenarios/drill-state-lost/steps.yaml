- cron
- doom 3 calls
- run drill web
- expect exit killed
- lose drills
# Another host could be testing the copy.
- cron 2
- wait 24h
- cron
- expect copies web 1
