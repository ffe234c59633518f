// Types of the REST API's responses, for the type checker. No code.

/**
 * @typedef {{partition: number, lag: number, lag_at_least?: number, last_source_fetch_offset: number, source_end_offset?: number,
 *   rpo_ms?: number, records_lost?: number, error_message?: string, partition_state?: string}} PartitionLag
 * @typedef {{link_name: string, mirror_topic_name: string, source_topic_name: string, num_partitions: number, mirror_lags: PartitionLag[],
 *   recovery_window?: {earliest_ms: number, bytes?: number},
 *   mirror_status: string, mirror_topic_error: string, mirror_topic_error_message?: string, state_time_ms: number, failback?: Failback, released?: boolean,
 *   target_link?: string, target_is_standby?: boolean, target?: TargetCopy, missing?: Missing, selected_by_filters?: boolean}} Mirror
 * @typedef {{caught_up: boolean, lag: number | null, rpo_ms: number | null, left_ms: number | null, problem?: {error_message: string}}} TargetCopy
 * @typedef {{state: string, lag: number, error?: CodedError, waiting_for?: CodedError, quarantine_topic_name?: string, warnings?: string[]}} Failback
 * @typedef {{arrived: number, left_behind: number, refused: number, missing: number, source_known: boolean, incomplete?: boolean,
 *   data: {kind: string, name: string, place: string, detail?: string}[]}} Applications
 * @typedef {{error_code: string, error_message: string, about_link?: boolean}} CodedError
 * @typedef {{task_name: string, state: string, errors: CodedError[]}} Task
 * @typedef {{link_name: string, link_state: string, link_error: string, link_error_message?: string, source_cluster_id: string | null,
 *   destination_cluster_id: string | null, remote_cluster_id: string | null, remote_link_state?: string, tasks?: Task[]}} Link
 * @typedef {{sequence: number, time_ms: number, name: string, level: string, text: string, link_name?: string, topic_name?: string, partition_id?: number, broker_id?: number}} Event
 * @typedef {{partition_id: number, offset_truncated_to: number, messages_truncated: number, full_copy?: boolean, full_copy_reason?: string}} Truncation
 * @typedef {{mirror_topic_name: string, error_code: number | null, error_message: string | null, mirror_lags: PartitionLag[],
 *   messages_truncated: number | null, needs_confirmation?: boolean, partition_level_truncation_data: Truncation[],
 *   group_offsets_lowered?: {group_id: string, partition_id: number, offset: number, lowered_to: number}[],
 *   open_transactions?: {partition_id: number, producer_id: number, transactional_id?: string}[],
 *   missing_acls?: {operation: string, source_topic_name: string, need: string}[], would_wait_for?: CodedError[], warnings?: CodedError[],
 *   offline_partitions?: {partition_id: number, error_message: string}[], source_error?: CodedError, already_stopped?: boolean, recovered?: Recovered}} Outcome
 * @typedef {{as_of_ms?: number, removed: {from_offset: number, to_offset: number}[], group_offsets?: {group_id: string}[]}} Recovered
 * @typedef {{topic: string, state: string, waits_for?: string[], text?: string, lag: number | null, rpo_ms: number | null, copy_on?: string, missing?: Missing}} TopicRow
 * @typedef {{offsets: number, counted: boolean}} Missing
 * @typedef {{group: string, runs_on: string, topics: string[], topic_count: number, offsets: string, text: string}} GroupRow
 * @typedef {{bytes: number, bytes_per_second: number, left_ms: number | null}} Backlog
 * @typedef {{step: string, topics: number, topics_done: number, lag: number | null, left_ms: number | null}} SwitchProgress
 * @typedef {{name?: string, address?: string}} LinkCluster
 * @typedef {{name: string, title: string, names?: string[], configs?: {name: string, value: string | null}[], denied?: string}} Action
 * @typedef {{role: string, takes_writes?: boolean, unguarded?: boolean, down?: boolean, detail?: string}} Side
 * @typedef {{severity: string, text: string, code?: string, actions?: Action[]}} Line
 * @typedef {{mood: string, title: string, summary: string, here: Side, source: Side, target?: Side, direction?: string, interrupted?: boolean, lines: Line[], next?: Action, advice?: string, offers: Action[]}} View
 * @typedef {{state: string, summary: string, view?: View, live?: string, clusters?: {here?: LinkCluster, source: LinkCluster, target?: LinkCluster, target_link?: string, reversed?: boolean}, pushes?: boolean,
 *   topics_here?: number, topics_on_source?: number,
 *   protects?: boolean, has_admin?: boolean, switching?: boolean, progress?: SwitchProgress, backlog?: Backlog, has_report?: boolean, applications?: Applications,
 *   purpose?: string, not_a_standby?: boolean, rpo_ms?: number | null, steps?: {title: string, current?: boolean}[], flow?: {bytes_per_second: number | null, lag: number | null, target?: TargetFlow},
 *   standby?: {behind?: TopicRow[]},
 *   migration?: {groups_on_source: string[], incomplete?: string[], topic_rows?: TopicRow[], group_rows?: GroupRow[]}}} LinkStatus
 * @typedef {{lag: number | null, rpo_ms: number | null, topics_failing: number, bytes?: number, bytes_copied?: number, bytes_per_second?: number, left_ms?: number, missing?: Missing}} TargetFlow
 * @typedef {{summary: string, topics: number, refused: string[], overview?: PlanLine[], notices?: string[], costs: PlanLine[], refusals: PlanLine[], steps: PlanLine[], acknowledgements?: string[], foreign_copies?: string[], warnings?: string[]}} MovePlan
 * @typedef {{code: string, message: string, names?: string[], passing?: boolean, view_text?: string, actions?: Action[]}} Obstacle
 * @typedef {{verb: string, text: string, view_text?: string}} PlanLine
 * @typedef {{title?: string, summary: string, losses: PlanLine[], duties: PlanLine[], duties_before?: number, steps: PlanLine[], steps_summary: string, changes_source: boolean, warnings: string[]}} PlanParts
 * @typedef {{mode?: string, done: boolean, summary: string, lines: PlanLine[], warnings: string[], obstacles: Obstacle[], parts?: PlanParts,
 *   topics?: {topic_name: string, changes?: string[]}[], acls?: PlanLine[], risks?: {code: string, names?: string[]}[]}} SwitchPlan
 * @typedef {{cluster: string, root: string, links: Link[], may?: string[], createsTopics: boolean, trouble: string}} Seen what every page needs. may has the user's operations on
 *   the cluster. trouble is what fails in the broker's bucket or etcd, or waits after a restore
 * @typedef {{name: string, at: string, link: Link, status?: LinkStatus, mirrors: Mirror[], selected: Set<string>, denied: string, draw: () => void,
 *   reveal: (part: string) => void, panel: ReturnType<typeof import("./panel.js").panel>}} LinkPage denied says why the user cannot change the link
 * @typedef {{metadata: {missing?: string}, data: {consumer_group_id: string, total_lag: number,
 *   topics?: {topic_name: string, lag: number, has_members: boolean, synced_by_link?: string}[]}[]}} GroupLags
 * @typedef {{topic_name: string, partition_id: number, current_offset: number, log_end_offset: number, lag: number, consumer_id: string, client_id: string, synced_by_link?: string}} GroupLag
 * @typedef {{partition_id: number, leader: {related: string} | null, start_offset?: number, end_offset?: number, size_bytes?: number}} Partition
 * @typedef {{subject: string, link_name?: string, mirror_topic_name?: string, consumer_group_id?: string, lag?: (number | null)[], rpo_ms?: (number | null)[],
 *   mirrored_bytes_per_second?: (number | null)[], produced_bytes_per_second?: (number | null)[], fetched_bytes_per_second?: (number | null)[]}} Trend
 * @typedef {{metadata: {missing?: string}, start_time_ms: number, interval_ms: number, data: Trend[]}} Trends
 * @typedef {{name: string, value: string | null, is_default: boolean, is_read_only: boolean, is_sensitive: boolean, source: string}} Config
 * @typedef {{records: number, unknown: boolean}} Lag records known to be missing, and whether there may be more
 */

export {};
