-- Follows ../tpcc/colocate.sql. A read lease needs a table that is in one Raft group.
ALTER TABLE item SET (tablets = 1);
