// Types of the REST API's responses, for the type checker. No code.

/**
 * @typedef {{partition: number, lag: number, lag_at_least?: number, last_source_fetch_offset: number, source_end_offset?: number,
 *   rpo_ms?: number, records_lost?: number, error_message?: string, partition_state?: string}} PartitionLag
 * @typedef {{link_name: string, mirror_topic_name: string, source_topic_name: string, num_partitions: number, mirror_lags: PartitionLag[],
 *   recovery_window?: {earliest_ms: number, bytes?: number},
 *   mirror_status: string, mirror_topic_error: string, mirror_topic_error_message?: string, state_time_ms: number, failback?: Failback}} Mirror
 * @typedef {{state: string, lag: number}} Failback
 * @typedef {{arrived: number, left_behind: number, refused: number, missing: number, source_known: boolean, incomplete?: boolean,
 *   data: {kind: string, name: string, place: string, detail?: string}[]}} Applications
 * @typedef {{error_code: string, error_message: string}} CodedError
 * @typedef {{task_name: string, state: string, errors: CodedError[]}} Task
 * @typedef {{link_name: string, link_state: string, link_error: string, link_error_message?: string, source_cluster_id: string | null,
 *   destination_cluster_id: string | null, remote_cluster_id: string | null, remote_link_state?: string, tasks?: Task[]}} Link
 * @typedef {{sequence: number, time_ms: number, name: string, level: string, text: string, link_name?: string, partition_id?: number, broker_id?: number}} Event
 * @typedef {{partition_id: number, offset_truncated_to: number, messages_truncated: number, full_copy?: boolean, full_copy_reason?: string}} Truncation
 * @typedef {{mirror_topic_name: string, error_code: number | null, error_message: string | null, mirror_lags: PartitionLag[],
 *   messages_truncated: number | null, needs_confirmation?: boolean, partition_level_truncation_data: Truncation[],
 *   group_offsets_lowered?: {group_id: string, partition_id: number, offset: number, lowered_to: number}[],
 *   open_transactions?: {partition_id: number, producer_id: number, transactional_id?: string}[],
 *   missing_acls?: {operation: string, source_topic_name: string, need: string}[], would_wait_for?: CodedError[], warnings?: CodedError[],
 *   offline_partitions?: {partition_id: number, error_message: string}[], source_error?: CodedError, already_stopped?: boolean, recovered?: Recovered}} Outcome
 * @typedef {{as_of_ms?: number, removed: {from_offset: number, to_offset: number}[], group_offsets?: {group_id: string}[]}} Recovered
 * @typedef {{bytes: number, bytes_per_second: number, left_ms: number | null}} Backlog
 * @typedef {{step: string, topics: number, topics_done: number, lag: number | null, left_ms: number | null}} SwitchProgress
 * @typedef {{link_name: string, state: string, live: string, summary: string, causes: {code: string, severity: string, message: string}[], has_standby?: boolean,
 *   next_action?: string, next_command?: string, topics_here?: number, topics_on_source?: number, protects?: boolean, has_admin?: boolean,
 *   switching?: boolean, progress?: SwitchProgress, backlog?: Backlog, failover_ms?: number, has_report?: boolean, applications?: Applications,
 *   purpose?: string, healthy?: boolean, headline?: string, not_a_standby?: boolean, details?: string[]}} LinkStatus
 * @typedef {{code: string, message: string, names?: string[], passing?: boolean}} Obstacle
 * @typedef {{mode?: string, done: boolean, summary: string, lines: {verb: string, text: string}[], warnings: string[], obstacles: Obstacle[],
 *   topics?: {topic_name: string, changes?: string[]}[], acls?: {verb: string, text: string}[], risks?: {code: string, names?: string[]}[]}} SwitchPlan
 * @typedef {{cluster: string, root: string, links: Link[], statuses: LinkStatus[], mirrors: Mirror[], events: Event[],
 *   trouble: string}} Seen what the page about links shows. trouble is what fails in the broker's bucket or etcd, or waits after a restore
 * @typedef {{topic_name: string, partition_id: number, current_offset: number, log_end_offset: number, lag: number, consumer_id: string, client_id: string, synced_by_link?: string}} GroupLag
 * @typedef {{partition_id: number, leader: {related: string} | null, start_offset?: number, end_offset?: number, size_bytes?: number}} Partition
 * @typedef {{subject: string, link_name?: string, mirror_topic_name?: string, consumer_group_id?: string, lag?: (number | null)[], rpo_ms?: (number | null)[],
 *   mirrored_bytes_per_second?: (number | null)[], produced_bytes_per_second?: (number | null)[], fetched_bytes_per_second?: (number | null)[]}} Trend
 * @typedef {{metadata: {missing?: string}, start_time_ms: number, interval_ms: number, data: Trend[]}} Trends
 * @typedef {{records: number, unknown: boolean}} Lag records known to be missing, and whether there may be more
 */

export {};
