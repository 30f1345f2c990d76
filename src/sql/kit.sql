-- Tenure's idempotency keys and fences for PostgreSQL 13 or later (docs/use/postgres.md).
--
-- The file is one statement, which you can apply again at any time. It needs the right to create a schema, or a schema
-- tenure_kit of your own. Call the functions inside your transaction. A refusal is an error, so that it cannot commit.
DO $kit$ BEGIN
  PERFORM pg_advisory_xact_lock(x'74656e757265'::bigint);  -- "tenure": several copies may apply it at once
  IF EXISTS (SELECT FROM pg_tables WHERE schemaname = 'tenure_kit' AND tablename = 'keys') THEN
    RETURN;  -- this version, or a later one
  END IF;
  IF to_regnamespace('tenure_kit') IS NULL THEN
    CREATE SCHEMA tenure_kit;
  END IF;

  BEGIN
    CREATE FUNCTION tenure_kit.version() RETURNS int LANGUAGE sql AS 'SELECT 1';
  EXCEPTION WHEN duplicate_function THEN
    IF to_regclass('tenure_kit.keys') IS NULL THEN
      RAISE;
    END IF;
    RETURN;  -- above READ COMMITTED, the query's snapshot is older than the other copy's commit
  END;

  CREATE TABLE tenure_kit.fences (name text COLLATE "C" PRIMARY KEY, token bigint NOT NULL);
  CREATE TABLE tenure_kit.keys (
    stored timestamptz NOT NULL DEFAULT clock_timestamp(),
    scope text COLLATE "C",
    key text COLLATE "C" CHECK (key <> ''),
    fingerprint text NOT NULL,
    response bytea NOT NULL,
    PRIMARY KEY (scope, key));
  CREATE INDEX ON tenure_kit.keys (stored);

  -- Others wait for this transaction's rows from now on. So the server ends it if its client pauses for `idle`. A shorter
  -- limit stays, and zero adds none.
  CREATE FUNCTION tenure_kit.limit_idle(idle interval) RETURNS text LANGUAGE sql AS $$
    SELECT set_config('idle_in_transaction_session_timeout', coalesce(ceil(1000 * extract(epoch FROM least(
      nullif(idle, '0'), nullif(current_setting('idle_in_transaction_session_timeout')::interval, '0')))), 0)::text, true) $$;

  -- Raises TN001 once a higher token has been here. Call it before the first read that the lock protects.
  CREATE FUNCTION tenure_kit.fence(name text, token bigint, idle interval = '10s') RETURNS void LANGUAGE plpgsql AS $$
  DECLARE timeout text = tenure_kit.limit_idle(idle);
  BEGIN
    INSERT INTO tenure_kit.fences AS seen SELECT name, token WHERE token > 0
      ON CONFLICT ON CONSTRAINT fences_pkey DO UPDATE SET token = excluded.token WHERE seen.token <= excluded.token;
    IF NOT FOUND THEN
      RAISE 'the token % does not hold %, whose fence is at %: take the lock again', token, to_json(name),
        coalesce((SELECT seen.token FROM tenure_kit.fences seen WHERE seen.name = fence.name), 1) USING ERRCODE = 'TN001';
    END IF;
  END $$;

  -- The stored response, or NULL. Raises TN003 if the key has another fingerprint.
  CREATE FUNCTION tenure_kit.outcome(scope text, key text, fingerprint text) RETURNS bytea LANGUAGE plpgsql AS $$
  DECLARE first tenure_kit.keys;
  BEGIN
    SELECT * INTO first FROM tenure_kit.keys WHERE keys.scope = outcome.scope AND keys.key = outcome.key;
    IF FOUND AND first.fingerprint IS DISTINCT FROM fingerprint THEN
      RAISE 'the key % has another fingerprint: give each operation its own key', to_json(key) USING ERRCODE = 'TN003';
    END IF;
    RETURN first.response;
  END $$;

  -- Stores the response. Raises TN002 if another run came first, or 40001 above READ COMMITTED
  -- (https://www.postgresql.org/docs/current/transaction-iso.html).
  CREATE FUNCTION tenure_kit.complete(scope text, key text, fingerprint text, response bytea, idle interval = '10s')
    RETURNS void LANGUAGE plpgsql AS $$
  DECLARE timeout text = tenure_kit.limit_idle(idle);
  BEGIN
    INSERT INTO tenure_kit.keys VALUES (DEFAULT, scope, key, fingerprint, response) ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
      RAISE 'the key % has an outcome already: roll back, and read it', to_json(key) USING ERRCODE = 'TN002';
    END IF;
  END $$;

  -- Deletes up to `most` keys that are older than `retention` by the server's clock. Returns their number.
  CREATE FUNCTION tenure_kit.sweep(retention interval, most int = 10000) RETURNS int LANGUAGE plpgsql AS $$ BEGIN
    IF (retention > '0') IS NOT TRUE THEN
      RAISE 'the retention must be above zero' USING ERRCODE = 'invalid_parameter_value';
    END IF;
    DELETE FROM tenure_kit.keys WHERE ctid = ANY (array(
      SELECT ctid FROM tenure_kit.keys WHERE stored < now() - retention ORDER BY stored LIMIT most FOR UPDATE SKIP LOCKED));
    GET DIAGNOSTICS most = ROW_COUNT;
    RETURN most;
  END $$;
END $kit$;
