create index buyer_town on buyer (town);
create index purchase_buyer on purchase (buyer_id);
create index purchase_made on purchase (made, id);
