-- A web analytics table with the 25 columns that ClickBench's queries name.
create table hits (
    WatchID bigint not null, CounterID integer not null, EventDate date not null,
    EventTime timestamp not null, UserID bigint not null, ClientIP integer not null,
    RegionID integer not null, URL text not null, Title text not null, Referer text not null,
    URLHash bigint not null, RefererHash bigint not null, SearchPhrase text not null,
    SearchEngineID smallint not null, AdvEngineID smallint not null, TraficSourceID smallint not null,
    MobilePhone smallint not null, MobilePhoneModel text not null, ResolutionWidth smallint not null,
    WindowClientWidth smallint not null, WindowClientHeight smallint not null,
    IsRefresh smallint not null, IsLink smallint not null, IsDownload smallint not null,
    DontCountHits smallint not null
);
