// What the page knows and what the person has opened.

export const rowsMax = 20; // mirrors shown per link until asked for more: the next link should not be a thousand rows down

export const opened = new Set(); // mirror topics whose partitions are shown, and groups of events

export const rowsMore = 200; // mirror topics that one click adds: a link can have 10,000

export const linksMax = 50; // links that are shown until asked for more; those with errors come first

/** @type {Map<string, number>} */
export const unfolded = new Map(); // how many mirror topics of a link are shown; "" has the number of links

export const state = {
  sorting: "trouble", // the column that mirrors are sorted by
  busy: "", // the command under way, or its error
  /** @type {import("./types.js").Seen | null} */
  seen: null, // the last answers
  drawn: "", // what they looked like
  answered: 0, // when they came
  ahead: 0, // ms by which this machine's clock is ahead of the server's
  planning: false, // the page shows the plan of an action that has not been sent
  login: "", // the Authorization header of this page's user
};
