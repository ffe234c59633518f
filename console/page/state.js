// What the page knows and what the person has opened.

export const opened = new Set(); // groups of events, and lists of applications

export const state = {
  /** @type {import("./types.js").Seen | null} */
  seen: null, // the last answers
  answered: 0, // when they came
  ahead: 0, // ms by which this machine's clock is ahead of the server's
  /** @type {(() => Promise<void>) | null} */
  follow: null, // reads and draws the present page again
  /** @type {{link: string, text: string, part?: string} | null} */
  left: null, // for the page of a link that opens next: what went wrong while it was created, or the part to show
  login: "", // the Authorization header of this page's user
};
