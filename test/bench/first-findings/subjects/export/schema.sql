create table sales (month text, cents int);
create table exports (month text primary key, worker text, csv text);
insert into sales values ('may', 1200), ('may', 800), ('june', 500);
