-- The commands of psql whose output is the same as in PostgreSQL 18.
\d+ shop.*
\da shop.*
\dc+ shop.*
\dC+ shop.*
\dconfig+ transaction_timeout
\dd shop.*
\ddp
\dD+ shop.*
\des+
\det+
\deu+
\dew+
\dE
\df+ shop.*
\dF+ shop.*
\dFd+ shop.*
\dimstv shop.*
\dl+
\dn+
\do+ shop.*
\dO+ shop.*
\dp shop.*
\dPn shop.*
\drds shop*
\drg shop*
\dRp
\dRs+
\dT+ shop.*
\du+ shop*
\dX shop.*
\dy+
\sf shop.score
\sf shop.titles
\sv shop.counted
