-- Runs in every release, so each statement must be safe to repeat.
CREATE TABLE IF NOT EXISTS orders (id serial PRIMARY KEY, placed timestamptz NOT NULL DEFAULT now());
CREATE TABLE IF NOT EXISTS confirmations (id integer PRIMARY KEY);
