SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE SCHEMA tenure_kit;
CREATE FUNCTION tenure_kit.complete(scope text, key text, fingerprint text, response bytea, idle interval DEFAULT '00:00:10'::interval) RETURNS void
    LANGUAGE plpgsql
    AS $$
  DECLARE timeout text = tenure_kit.limit_idle(idle);
  BEGIN
    INSERT INTO tenure_kit.keys VALUES (DEFAULT, scope, key, fingerprint, response) ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
      RAISE 'the key % has an outcome already: roll back, and read it', to_json(key) USING ERRCODE = 'TN002';
    END IF;
  END $$;
CREATE FUNCTION tenure_kit.fence(name text, token bigint, idle interval DEFAULT '00:00:10'::interval) RETURNS void
    LANGUAGE plpgsql
    AS $$
  DECLARE timeout text = tenure_kit.limit_idle(idle);
  BEGIN
    INSERT INTO tenure_kit.fences AS seen SELECT name, token WHERE token > 0
      ON CONFLICT ON CONSTRAINT fences_pkey DO UPDATE SET token = excluded.token WHERE seen.token <= excluded.token;
    IF NOT FOUND THEN
      RAISE 'the token % does not hold %, whose fence is at %: take the lock again', token, to_json(name),
        coalesce((SELECT seen.token FROM tenure_kit.fences seen WHERE seen.name = fence.name), 1) USING ERRCODE = 'TN001';
    END IF;
  END $$;
CREATE FUNCTION tenure_kit.limit_idle(idle interval) RETURNS text
    LANGUAGE sql
    AS $$
    SELECT set_config('idle_in_transaction_session_timeout', coalesce(ceil(1000 * extract(epoch FROM least(
      nullif(idle, '0'), nullif(current_setting('idle_in_transaction_session_timeout')::interval, '0')))), 0)::text, true) $$;
CREATE FUNCTION tenure_kit.outcome(scope text, key text, fingerprint text) RETURNS bytea
    LANGUAGE plpgsql
    AS $$
  DECLARE first tenure_kit.keys;
  BEGIN
    SELECT * INTO first FROM tenure_kit.keys WHERE keys.scope = outcome.scope AND keys.key = outcome.key;
    IF FOUND AND first.fingerprint IS DISTINCT FROM fingerprint THEN
      RAISE 'the key % has another fingerprint: give each operation its own key', to_json(key) USING ERRCODE = 'TN003';
    END IF;
    RETURN first.response;
  END $$;
CREATE FUNCTION tenure_kit.sweep(retention interval, most integer DEFAULT 10000) RETURNS integer
    LANGUAGE plpgsql
    AS $$ BEGIN
    IF (retention > '0') IS NOT TRUE THEN
      RAISE 'the retention must be above zero' USING ERRCODE = 'invalid_parameter_value';
    END IF;
    DELETE FROM tenure_kit.keys WHERE ctid = ANY (array(
      SELECT ctid FROM tenure_kit.keys WHERE stored < now() - retention ORDER BY stored LIMIT most FOR UPDATE SKIP LOCKED));
    GET DIAGNOSTICS most = ROW_COUNT;
    RETURN most;
  END $$;
CREATE FUNCTION tenure_kit.version() RETURNS integer
    LANGUAGE sql
    AS $$SELECT 1$$;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE tenure_kit.fences (
    name text NOT NULL COLLATE pg_catalog."C",
    token bigint NOT NULL
);
CREATE TABLE tenure_kit.keys (
    stored timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    scope text NOT NULL COLLATE pg_catalog."C",
    key text NOT NULL COLLATE pg_catalog."C",
    fingerprint text NOT NULL,
    response bytea NOT NULL,
    CONSTRAINT keys_key_check CHECK ((key <> ''::text))
);
INSERT INTO tenure_kit.fences VALUES ('accounts/1', 928052278649892);
INSERT INTO tenure_kit.keys VALUES ('2027-01-10 12:47:48.347154+00', 'payments', 'order-7', '10 EUR', '\x706169642000ff');
INSERT INTO tenure_kit.keys VALUES ('2027-01-10 12:47:48.513604+00', 'shop/2bd806c97f0e00af1a1fc3328fa763a9269723c8db8fac4f93af71db186d6e90', 'order-8', '2f8395dfc5eff4adfaa29290b2fd8a7c249951564157bf8a2c04d00f63d34632', '\x3230310a4c6f636174696f6e3a2f7061796d656e74732f370a0a7061696420ff');
ALTER TABLE ONLY tenure_kit.fences
    ADD CONSTRAINT fences_pkey PRIMARY KEY (name);
ALTER TABLE ONLY tenure_kit.keys
    ADD CONSTRAINT keys_pkey PRIMARY KEY (scope, key);
CREATE INDEX keys_stored_idx ON tenure_kit.keys USING btree (stored);
