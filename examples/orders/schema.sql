-- The tables of orders.cc, besides those of the bank. No constraint here prevents a second order.
CREATE TABLE IF NOT EXISTS items (name text PRIMARY KEY, price_cents int NOT NULL);
CREATE TABLE IF NOT EXISTS orders (receipt bigint PRIMARY KEY, item text NOT NULL, quantity int NOT NULL);
INSERT INTO items VALUES ('nail', 1), ('hammer', 900) ON CONFLICT DO NOTHING;
