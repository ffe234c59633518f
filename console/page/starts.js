// What a new link can be for. The first choice is where the applications will run, because all else follows from that.
import { make } from "./dom.js";

/** @typedef {{name: string, purpose: string, hasTarget?: boolean, title: string, text: string}} Start name is its part of the address, and purpose is link.purpose */

/** @type {{title: string, text: string, starts: Start[]}[]} */
const places = [
  { title: "On another Kafka", text: "Hawser only carries the records. No application connects to it.", starts: [
    { name: "pair", purpose: "standby", hasTarget: true, title: "Make a Kafka the standby", text: "Keep a second Kafka ready, to fail over in a disaster and back afterwards." },
    { name: "move", purpose: "migration", hasTarget: true, title: "Move to a new Kafka", text: "Replace one Kafka with another, a few topics at a time." }] },
  { title: "On hawser", text: "Applications connect to this cluster, as to any Kafka.", starts: [
    { name: "standby", purpose: "standby", title: "Make hawser the standby", text: "Fail over to this cluster in a disaster, and back afterwards." },
    { name: "migration", purpose: "migration", title: "Move to hawser", text: "Move topics and their applications to this cluster, a few at a time." },
    { name: "sharing", purpose: "sharing", title: "Share topics", text: "Keep read-only copies of some topics, for the consumers of this cluster." }] },
];

export const whereTheyRun = "Where will the applications run?";

/** @param {string} name */
export const startNamed = (name) => places.flatMap((place) => place.starts).find((start) => start.name === name);

/** drawStarts groups the choices by the place of the applications. @param {(start: Start) => Node} draw */
export const drawStarts = (draw) => make("div", "places", ...places.map((place) =>
  make("div", "place", make("h3", "", place.title), make("p", "quiet", place.text), make("div", "starts", ...place.starts.map(draw)))));
