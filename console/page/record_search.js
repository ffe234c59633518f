// Reads the records of a topic in pages, forward or backward. The broker reads one partition at a time, and only forward.
import { ask } from "./api.js";
import { each } from "./form.js";

export const pageRecords = 50;
const requestRecords = 100; // the most that the broker returns
const firstReach = 10000; // offsets of each partition that a search with a filter reads before it goes on without a match there

/** @typedef {import("./record.js").Found} Found */
/** @typedef {{partition: number, from: number, to: number, since?: number, width?: number, reach?: number, found?: Found[]}} Place
 *   The offsets from from to to, exclusive, are unread. found has the records that were read but not shown, in the order of the search */
/** @typedef {{at: string, filter: Record<string, string>, places: Place[]}} Search at is the path of the topic */

/** @param {Search} s */
export const filters = (s) => Object.keys(s.filter).length > 0;

/** @param {Found} a @param {Found} b */
export const byTime = (a, b) => a.timestamp_ms - b.timestamp_ms || a.partition - b.partition || a.offset - b.offset;

/** read returns the first records from an offset on, and where it has stopped. @param {Search} s @param {Place} p @param {number} from @param {number} limit */
async function read(s, p, from, limit) {
  const query = new URLSearchParams({ limit: String(limit), before_offset: String(p.to), ...s.filter, ...p.since === undefined ? { offset: String(from) } : { timestamp: String(p.since) } });
  const got = await ask(s.at + "/partitions/" + p.partition + "/records?" + query);
  const next = got.next_offset >= got.end_offset ? Math.max(p.to, got.next_offset) : got.next_offset; // the log can have become shorter
  if (next <= from && p.since === undefined) throw new Error("The broker has read nothing at offset " + from + " of partition " + p.partition + ". Try again.");
  return { next, found: /** @type {Found[]} */ (got.data.map((/** @type {Found} */ r) => ({ ...r, partition: p.partition }))) };
}

/** @param {Search} s @param {Place} p */
export async function readForward(s, p) {
  const { next, found } = await read(s, p, p.from, Math.min(p.width ?? requestRecords, requestRecords));
  Object.assign(p, { since: undefined, from: Math.min(next, p.to), width: requestRecords });
  return found;
}

// Offsets say little about the number of records, because of transaction markers, compaction and gaps. So readBackward tries the last unread offsets. It
// tries more of them next time if they had few records, and fewer if they had more than one response holds.
/** @param {Search} s @param {Place} p */
async function readBackward(s, p) {
  const from = Math.max(p.from, p.to - Math.min(p.width, p.reach)), { next, found } = await read(s, p, from, requestRecords);
  if (next < p.to) {
    p.width = Math.ceil((p.to - next) / 2);
    return [];
  }
  if (found.length < pageRecords / 2) p.width *= 4;
  p.to = from;
  return found.reverse();
}

/**
 * paged merges the partitions by time. next returns the next page, which can be short or empty if a filter has few matches.
 * @param {Search} s @param {boolean} backward
 */
export function paged(s, backward) {
  const unread = () => s.places.reduce((n, p) => n + Math.max(p.to - p.from, 0), 0);
  const needsRecords = (/** @type {Place} */ p) => p.found.length === 0 && p.from < p.to && p.reach > 0;
  let reach = filters(s) ? firstReach : Infinity;
  for (const p of s.places) Object.assign(p, { found: [], width: filters(s) ? requestRecords : 2 * Math.ceil(pageRecords / s.places.length) });
  const renewReach = () => s.places.forEach((p) => p.reach = reach);
  const order = (/** @type {Found} */ a, /** @type {Found} */ b) => backward ? byTime(b, a) : byTime(a, b);
  /** @param {Place} p */
  const refill = async (p) => {
    const before = p.to - p.from;
    p.found = await (backward ? readBackward : readForward)(s, p);
    p.reach -= before - (p.to - p.from);
  };
  /** @param {(unread: number) => boolean} goesOn is asked before each round of requests */
  const next = async (goesOn) => {
    /** @type {Found[]} */
    const page = [];
    renewReach();
    while (page.length < pageRecords) { // each round takes a record, or narrows the unread offsets of a partition
      const empty = s.places.filter(needsRecords), heads = s.places.filter((p) => p.found.length > 0);
      if (empty.length > 0) {
        if (!goesOn(unread())) break;
        await each(empty, refill);
      } else if (heads.length > 0) {
        page.push(heads.reduce((best, p) => order(p.found[0], best.found[0]) < 0 ? p : best).found.shift());
      } else if (!backward && unread() > 0) { // the person has chosen where to start, and waits for the end
        renewReach();
      } else {
        break;
      }
    }
    if (page.length < pageRecords) reach *= 4;
    return page;
  };
  return { next, unread, hasMore: () => unread() > 0 || s.places.some((p) => p.found.length > 0) };
}
