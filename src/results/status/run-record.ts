/** The record of all runs: an SQLite file, which the page reads and other tools can open. */
import { existsSync, readFileSync, statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { parseCheckedJson, withChecksum } from '../../util/checksums/json-checksum.ts'
import { loadSqlite } from '../../util/file-lock.ts'
import { makeTemporaryDirectorySync } from '../../util/temporary-directory.ts'
import { migratePooledScores } from '../scores/outdated-scores.ts'
import type { PlottedPoint, RecordedRun, RunContent, RunState } from './run-content.ts'

/**
 * Maximum number of points in a curve. A longer curve is downsampled to about half this number, evenly spaced over its
 * steps.
 */
export const maxPointsPerCurve = 2000

const schema = `
  CREATE TABLE IF NOT EXISTS runs (
    id INTEGER PRIMARY KEY, swarm TEXT NOT NULL, name TEXT NOT NULL, settings TEXT NOT NULL,
    started_ms REAL NOT NULL, ended_ms REAL
  ) STRICT;
  CREATE TABLE IF NOT EXISTS states (
    run INTEGER PRIMARY KEY REFERENCES runs (id) ON DELETE CASCADE, state TEXT NOT NULL
  ) STRICT;
  CREATE TABLE IF NOT EXISTS curves (
    run INTEGER NOT NULL REFERENCES runs (id) ON DELETE CASCADE, curve TEXT NOT NULL, step INTEGER NOT NULL,
    time_ms REAL NOT NULL, figures TEXT NOT NULL,
    PRIMARY KEY (run, curve, step)
  ) STRICT, WITHOUT ROWID;
`

/**
 * The optional fields of a `PlottedPoint`. Programs expect exactly five columns in `curves`, with finite figures. The
 * first write creates this table, so a stored file may lack it.
 */
const detailsSchema = `
  CREATE TABLE IF NOT EXISTS details (
    run INTEGER NOT NULL, curve TEXT NOT NULL, step INTEGER NOT NULL, not_finite TEXT, samples REAL, training TEXT,
    PRIMARY KEY (run, curve, step), FOREIGN KEY (run, curve, step) REFERENCES curves ON DELETE CASCADE
  ) STRICT, WITHOUT ROWID`

/** Moments at which the watched peers did not train. The first write creates this table, so a stored file may lack it. */
const pausesSchema = 'CREATE TABLE IF NOT EXISTS pauses (time_ms REAL NOT NULL) STRICT'

/** A null in `$patch` removes that figure. */
const mergeFigures = `
  INSERT INTO curves VALUES ($run, $curve, $step, $timeMs, json_patch('{}', $patch))
  ON CONFLICT DO UPDATE SET figures = json_patch(figures, $patch)`

const mergeDetails = `
  INSERT INTO details VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT DO UPDATE SET
    not_finite = COALESCE(excluded.not_finite, not_finite),
    samples = COALESCE(excluded.samples, samples),
    training = COALESCE(excluded.training, training)`

/**
 * SQL that downsamples a curve. It divides the steps into equal ranges, and keeps one point in each range: the first
 * point that has a loss value, or else the first with another measurement of the model, or else the first point.
 */
const thinOut = `
  WITH own AS (SELECT step, figures FROM curves WHERE run = $run AND curve = $curve)
  DELETE FROM curves WHERE run = $run AND curve = $curve AND step IN (
    SELECT step FROM (
      SELECT step, ROW_NUMBER() OVER (
        PARTITION BY step * ${maxPointsPerCurve / 2} / (SELECT MAX(step) FROM own)
        ORDER BY figures ->> 'loss' IS NULL, json_remove(figures, '$.spread', '$.bytesOut') = '{}', step
      ) AS position FROM own
    ) WHERE position > 1
  )`

export interface NewRun {
  /** The id of the swarm, or any text that is unique for the run. */
  readonly swarm: string
  readonly name: string
  /** The settings, described in one line. */
  readonly settings: string
}

/** Linux's numbers for NFS, SMB (three versions), 9P, Ceph, Lustre, GPFS, BeeGFS and FUSE. WAL mode needs a local disk. */
const remoteFileSystems = new Set([
  0x6969, 0x517b, 0xff534d42, 0xfe534d42, 0x01021997, 0x00c36400, 0x0bd00bd0, 0x47504653, 0x19830326,
  0x65735546,
])

/** SQLite's result codes SQLITE_READONLY and SQLITE_CANTOPEN. */
const accessErrors = new Set([8, 14])

const isAccessError = (error: unknown) =>
  error instanceof Error && 'errcode' in error && accessErrors.has(Number(error.errcode) & 0xff)

export class RunRecord implements Disposable {
  readonly #database: DatabaseSync
  /** Present if this record is only a temporary copy. */
  #removeCopy: (() => void) | undefined

  /**
   * Opens an existing record, also in a read-only directory. In WAL mode even a reader must create files beside the
   * database, so it then reads a copy.
   */
  static forReading(path: string, options: { readonly readOnly?: boolean } = {}): RunRecord {
    try {
      return new RunRecord(path, options)
    } catch (error) {
      if (!isAccessError(error)) throw error
      return RunRecord.#openCopy(path)
    }
  }

  static #openCopy(path: string): RunRecord {
    const folder = makeTemporaryDirectorySync('medoid-runs-')
    const copy = join(folder.path, 'runs.sqlite')
    try {
      const journals = ['-wal', '-journal'].filter((ending) => existsSync(path + ending))
      // `copyFile` would keep the read-only mode.
      for (const ending of ['', ...journals]) writeFileSync(copy + ending, readFileSync(path + ending))
      const record = new RunRecord(copy)
      record.#removeCopy = folder.remove
      return record
    } catch (error) {
      folder.remove()
      throw error
    }
  }

  /**
   * @param path the SQLite file, which is created if it does not exist
   * @param readOnly whether to leave the file as it is. A peer that is just creating it is then never locked out
   */
  constructor(path: string, { readOnly = false } = {}) {
    this.#database = new (loadSqlite().DatabaseSync)(path, { readOnly })
    try {
      this.#database.exec('PRAGMA busy_timeout = 1000')
      // SQLite notices missing access only at the first read.
      if (readOnly) this.#database.exec('PRAGMA schema_version')
      else this.#prepareForWriting(path)
    } catch (error) {
      this.#database.close()
      throw error
    }
  }

  #prepareForWriting(path: string): void {
    const isRemote = path !== ':memory:' && remoteFileSystems.has(statfsSync(path).type >>> 0)
    // In WAL mode, a write does not wait for the disk. A power failure can lose the last points, but does not damage
    // the file.
    this.#database.exec(
      `PRAGMA journal_mode = ${isRemote ? 'DELETE' : 'WAL'}; PRAGMA synchronous = NORMAL; ${schema}`,
    )
  }

  /**
   * Begins a run, or continues the last one of the same swarm. Returns the id of the run.
   *
   * @param isFresh whether the swarm starts from its beginning. It then does not continue a run that has ended
   */
  begin({ swarm, name, settings }: NewRun, isFresh = false): number {
    const last = this.lastRunOf(swarm)
    if (last !== undefined && !(isFresh && this.#hasEnded(last))) return last
    const { lastInsertRowid } = this.#database
      .prepare('INSERT INTO runs (swarm, name, settings, started_ms) VALUES (?, ?, ?, ?)')
      .run(swarm, name, settings, Date.now())
    return Number(lastInsertRowid)
  }

  lastRunOf(swarm: string): number | undefined {
    const last = this.#database.prepare('SELECT id FROM runs WHERE swarm = ? ORDER BY id DESC').get(swarm)
    return last && Number(last.id)
  }

  /** Returns the last run of a member's swarm, or else the newest run; 0 if there is none. */
  currentRun(swarm: string | undefined): number {
    return (swarm === undefined ? this.runs()[0]?.id : this.lastRunOf(swarm)) ?? 0
  }

  #hasEnded(run: number): boolean {
    return this.#database.prepare('SELECT ended_ms FROM runs WHERE id = ?').get(run)?.ended_ms !== null
  }

  /**
   * Replaces the state of a run and extends its learning curves, in one transaction. Of a run that has ended, only
   * the result changes.
   */
  add(run: number, content: RunContent): void {
    const database = this.#database
    const { state, points } = this.#hasEnded(run)
      ? { state: withLaterResult(this.stateOf(run), content.state), points: [] }
      : content
    if (state === undefined) return
    const count = database.prepare('SELECT COUNT(*) AS count FROM curves WHERE run = ? AND curve = ?')
    database.exec('BEGIN IMMEDIATE')
    try {
      database
        .prepare('INSERT OR REPLACE INTO states VALUES (?, ?)')
        .run(run, withChecksum(JSON.stringify(state)))
      this.#addPoints(run, points)
      for (const curve of new Set(points.map(({ curve }) => curve)))
        if (Number(count.get(run, curve)?.count) > maxPointsPerCurve)
          database.prepare(thinOut).run({ run, curve })
      database.exec('COMMIT')
    } finally {
      if (database.isTransaction) database.exec('ROLLBACK')
    }
  }

  #addPoints(run: number, points: readonly PlottedPoint[]): void {
    this.#database.exec(detailsSchema)
    const addFigures = this.#database.prepare(mergeFigures)
    const addDetails = this.#database.prepare(mergeDetails)
    const asJson = (value: object | undefined) => (value === undefined ? null : JSON.stringify(value))
    for (const { curve, step, timeMs, figures, notFinite, samples = null, training } of points) {
      const removed = Object.fromEntries(notFinite?.map((name) => [name, null]) ?? [])
      addFigures.run({ run, curve, step, timeMs, patch: asJson({ ...removed, ...figures }) })
      addDetails.run(run, curve, step, asJson(notFinite), samples, asJson(training))
    }
  }

  /** Begins the run of the swarm `next`, which goes on to step `steps`, with the curves of the swarm `earlier`. */
  carryOver(earlier: string, next: string, steps: number): void {
    const old = this.#database.prepare('SELECT * FROM runs WHERE swarm = ? ORDER BY id DESC').get(earlier)
    if (old === undefined) return
    const settings = String(old.settings).replace(/\d+ (?:steps|rounds)$/, `${steps} rounds`)
    const run = this.begin({ swarm: next, name: String(old.name), settings })
    const copyRows = (table: string, columns: string) =>
      this.#database
        .prepare(
          `INSERT OR IGNORE INTO ${table} SELECT ?, curve, step, ${columns} FROM ${table} WHERE run = ?`,
        )
        .run(run, Number(old.id))
    copyRows('curves', 'time_ms, figures')
    if (this.#hasTable('details')) copyRows('details', 'not_finite, samples, training')
  }

  /** Returns the last step of each curve of a run, among the steps up to `limit`. */
  lastSteps(run: number, limit: number): Map<string, number> {
    const rows = this.#database
      .prepare('SELECT curve, MAX(step) AS step FROM curves WHERE run = ? AND step <= ? GROUP BY curve')
      .all(run, limit)
    return new Map(rows.map(({ curve, step }) => [String(curve), Number(step)]))
  }

  #hasTable(name: string): boolean {
    return this.#database.prepare('SELECT 1 FROM sqlite_schema WHERE name = ?').get(name) !== undefined
  }

  /** Notes a moment at which the watched peers did not train. */
  addPause(timeMs: number): void {
    this.#database.exec(pausesSchema)
    this.#database.prepare('INSERT INTO pauses VALUES (?)').run(timeMs)
  }

  /** Returns the moments of `addPause`, and the start of each run, which follows a pause too. */
  pausesMs(): number[] {
    const noted = this.#hasTable('pauses') ? ' UNION SELECT time_ms FROM pauses' : ''
    const rows = this.#database.prepare(`SELECT started_ms AS ms FROM runs${noted}`).all()
    return rows.map(({ ms }) => Number(ms))
  }

  /** Returns the first of the runs whose curves `run` has carried over, or else `run` itself. */
  originOf(run: number): { readonly swarm: string; readonly startedMs: number } {
    // A carried point keeps the time of its measurement. CROSS JOIN makes SQLite look each one up by its key.
    const { earlier } =
      this.#database
        .prepare(`
          SELECT MIN(runs.id) AS earlier FROM runs WHERE runs.id < $run AND EXISTS (
            SELECT 1 FROM curves own CROSS JOIN curves other USING (curve, step, time_ms)
            WHERE own.run = $run AND other.run = runs.id
          )`)
        .get({ run }) ?? {}
    if (typeof earlier === 'number') return this.originOf(earlier)
    const row = this.#database.prepare('SELECT swarm, started_ms FROM runs WHERE id = ?').get(run)
    return { swarm: String(row?.swarm), startedMs: Number(row?.started_ms) }
  }

  end(run: number): void {
    this.#database
      .prepare('UPDATE runs SET ended_ms = ? WHERE id = ? AND ended_ms IS NULL')
      .run(Date.now(), run)
  }

  /** Returns the last 200 runs, the newest first. */
  runs(): RecordedRun[] {
    return this.#database
      .prepare('SELECT runs.* FROM runs JOIN states ON run = id ORDER BY id DESC LIMIT 200')
      .all()
      .map(({ id, name, settings, started_ms: startedMs, ended_ms: endedMs }) => ({
        id: Number(id),
        name: String(name),
        settings: String(settings),
        startedMs: Number(startedMs),
        ...(endedMs === null ? {} : { endedMs: Number(endedMs) }),
      }))
  }

  stateOf(run: number): RunState | undefined {
    const found = this.#database.prepare('SELECT state FROM states WHERE run = ?').get(run)
    return found && withMigratedScores(parseCheckedJson(String(found.state)))
  }

  /** Returns a run's last state and its curve points, sorted by curve and step. Undefined if there is no such run. */
  read(run: number): RunContent | undefined {
    const state = this.stateOf(run)
    if (state === undefined) return undefined
    const tables = this.#hasTable('details') ? 'curves LEFT JOIN details USING (run, curve, step)' : 'curves'
    const rows = this.#database.prepare(`SELECT * FROM ${tables} WHERE run = ? ORDER BY curve, step`).all(run)
    const points = rows.map(
      ({
        curve,
        step,
        time_ms: timeMs,
        figures,
        not_finite: notFinite,
        samples,
        training,
      }): PlottedPoint => ({
        curve: String(curve),
        step: Number(step),
        timeMs: Number(timeMs),
        figures: JSON.parse(String(figures)),
        ...(typeof notFinite === 'string' && { notFinite: JSON.parse(notFinite) }),
        ...(typeof samples === 'number' && { samples }),
        ...(typeof training === 'string' && { training: JSON.parse(training) }),
      }),
    )
    return { state, points }
  }

  [Symbol.dispose](): void {
    this.#database.close()
    this.#removeCopy?.()
  }
}

function withMigratedScores(state: RunState): RunState {
  if (state.kind !== 'swarm') return state
  const peers = state.peers.map((peer) => {
    const pooledScores = peer.status?.pooledScores?.map(migratePooledScores)
    return peer.status && pooledScores ? { ...peer, status: { ...peer.status, pooledScores } } : peer
  })
  return { ...state, peers }
}

/**
 * A later start of a finished run trains nothing, so its counts are empty. But it can fail, or complete what the first
 * start left undone. Returns undefined if `later` has no result yet.
 */
function withLaterResult(ended: RunState | undefined, later: RunState): RunState | undefined {
  const [old, peer] = [ended, later].map((state) => (state?.kind === 'swarm' ? state.peers[0] : undefined))
  if (peer?.isUnfinished !== false || peer.status === undefined) return undefined
  if (old?.status?.step !== peer.status.step) return later
  const { failure: _failure, warnings: _warnings, ...counts } = old.status
  const { failure, warnings, record = counts.record, evaluation = counts.evaluation } = peer.status
  const { members: latest, labelCheck = counts.labelCheck } = peer.status
  // A slow member's result and scores can arrive after the run has ended here.
  const { pooledScores, comparisons } = peer.status
  const members = counts.members.map((member) => {
    const now = latest.find((one) => one.peer === member.peer)
    return now
      ? { ...member, published: now.published ?? member.published, isUnpublished: now.isUnpublished }
      : member
  })
  const status = {
    ...counts,
    members,
    record,
    evaluation,
    labelCheck,
    ...(pooledScores && { pooledScores }),
    ...(comparisons && { comparisons }),
    ...(failure && { failure }),
    ...(warnings && { warnings }),
  }
  return { ...ended, kind: 'swarm', peers: [{ ...peer, status }] }
}
