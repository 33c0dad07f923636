#!/bin/sh
# make_data.sh DIR ROWS generates the data of a shop with ROWS purchases. The output is the same on
# every machine.
awk -v dir="$1" -v n="$2" '
function draw(below) { seed = seed * 48271 % 2147483647; return seed % below }
function moment(minute) {
    return sprintf("2024-%02d-%02d %02d:%02d:00", int(minute / 40320) + 1, int(minute / 1440) % 28 + 1,
        int(minute / 60) % 24, minute % 60)
}
BEGIN {
    seed = 1; buyers = int(n / 20); minutes = 12 * 40320
    for (i = 1; i <= buyers; i++) print i ",buyer " i "," draw(500) "," (draw(100) == 0) > (dir "/buyer.csv")
    for (i = 1; i <= n; i++)
        print i "," draw(buyers) + 1 "," moment(int((i - 1) * minutes / n)) "," draw(5) "," draw(100000) \
            > (dir "/purchase.csv")
    for (i = 1; i <= 200; i++) {
        from = draw(minutes - 180)
        print i "," moment(from) "," moment(from + 180) > (dir "/campaign.csv")
    }
    for (i = 1; i <= n / 100; i++) print i "," draw(n) + 1 > (dir "/refund.csv")
}'
