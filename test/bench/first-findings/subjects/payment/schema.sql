create table accounts (name text primary key, cents int not null);
create table payments (id serial primary key, invoice text not null, cents int not null);
insert into accounts values ('ada', 10000);
