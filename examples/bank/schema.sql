-- The tables of the services in this folder. No constraint here prevents a second booking.
CREATE TABLE IF NOT EXISTS accounts (name text PRIMARY KEY, cents bigint NOT NULL);
CREATE TABLE IF NOT EXISTS transfers (receipt bigserial PRIMARY KEY, account text NOT NULL, cents bigint NOT NULL);
