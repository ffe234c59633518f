openapi: 3.0.3
info:
  title: hawser REST
  version: v3
  description: >-
    Kafka REST v3 API with cluster links and mirror topics. Lists are complete (next is always null) and sorted.
    A command on mirror topics returns 200, with an error for each topic that failed.
    A command without the parameter validate_only has no dry run, and returns 400 for validate_only=true.
    Some responses have a version in the header ETag (hawser only). If you send it in the header If-Match of a command, the command fails
    with 412 if what you have read has changed meanwhile. The configs of a link, topic or broker have the version for their changes, a topic
    for its deletion, and the lags of a group for its deletion. A dry run has the version for the deletion of a link, for the promotion or
    failover of the same mirror topics, for a failback that discards the writes of the same topics,
    for setting or lifting fences, and for a reset of offsets.
servers:
  - url: /kafka/v3
    description: Path of Confluent Server and Confluent Cloud
  - url: /v3
    description: Path of Confluent REST Proxy
security:
  - {}
  - basic: []
  - bearer: []
  - token: []
paths:
  /clusters:
    get:
      operationId: listClusters
      parameters:
        - $ref: '#/components/parameters/include_authorized_operations'
      summary: List the clusters. The list has only this cluster
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ClusterList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: getCluster
      summary: Get this cluster
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Cluster'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/report-key:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: getReportKey
      summary: Get the public key that verifies the signatures of this cluster's reports
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ReportKey'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/token:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: getToken
      summary: Get the token of the cluster. Only its holder, and the command line of the broker's system user, may ask
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Token'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/brokers:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listBrokers
      summary: List the brokers
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/BrokerList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/brokers/{broker_id}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/broker_id'
    get:
      operationId: getBroker
      summary: Get a broker
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Broker'}}}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      operationId: removeBroker
      summary: Remove a broker that is stopped for good. An addition of hawser
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/brokers/{broker_id}/drain:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/broker_id'
    post:
      operationId: drainBroker
      summary: Move all partitions of a broker to other brokers. An addition of hawser
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
    delete:
      operationId: undrainBroker
      summary: Let a drained broker lead partitions again. An addition of hawser
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/scrub:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: getScrub
      summary: Show how far the brokers have checked the bucket, and which records are lost (hawser only)
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Scrub'}}}
        default: {$ref: '#/components/responses/Failure'}
    post:
      operationId: startScrub
      summary: Make all brokers check their objects in the bucket (hawser only)
      responses:
        '202':
          description: Started
          content: {application/json: {schema: {$ref: '#/components/schemas/Scrub'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/topics/{topic_name}/partitions/{partition_id}/skip-lost:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/topic_name'
      - $ref: '#/components/parameters/partition_id'
    post:
      operationId: skipLostRecords
      summary: Give up the lost records of a partition for good (hawser only)
      parameters:
        - {name: validate_only, in: query, schema: {type: boolean, default: false}, description: Only list the records}
      responses:
        '200':
          description: OK
          content:
            application/json:
              schema:
                type: object
                required: [lost]
                properties:
                  lost: {type: array, items: {$ref: '#/components/schemas/LostRecords'}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/restore:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: getRestore
      summary: Show what waits after a restore, and which records are deleted again (hawser only)
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/RestoreStatus'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/restore/confirm:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    post:
      operationId: confirmRestore
      summary: Let a restored cluster act on its stored decisions (hawser only)
      parameters:
        - {name: validate_only, in: query, schema: {type: boolean, default: false}, description: Change nothing}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                link_name: {type: string, description: 'Default: all links, and the backups'}
                discard: {type: boolean, description: 'Forget the restored fences, failbacks and pushes first'}
                validate_only: {type: boolean}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ConfirmedRestore'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/restore/keep:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    post:
      operationId: keepRestored
      summary: Set for how long a restored cluster deletes no records (hawser only)
      parameters:
        - {name: validate_only, in: query, schema: {type: boolean, default: false}, description: Change nothing}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [keep_ms]
              properties:
                keep_ms: {type: integer, format: int64, minimum: 0, maximum: 315360000000}
                validate_only: {type: boolean}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/RestoreStatus'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/deleted-topics:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listDeletedTopics
      summary: List the topics that can be undeleted, the last deleted one first (hawser only)
      responses:
        '200':
          description: OK
          content:
            application/json:
              schema:
                type: object
                required: [kind, metadata, data]
                properties:
                  kind: {type: string}
                  metadata: {type: object}
                  data: {type: array, items: {$ref: '#/components/schemas/DeletedTopic'}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/deleted-topics/{topic_name}/undelete:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/topic_name'
    post:
      operationId: undeleteTopic
      summary: Bring a deleted topic back with its records and configs (hawser only)
      parameters:
        - {name: validate_only, in: query, schema: {type: boolean, default: false}, description: Only check that it can return}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                topic_id: {type: string, description: 'One of several topics that had this name. Default: the last deleted one'}
                new_name: {type: string}
                validate_only: {type: boolean}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/DeletedTopic'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/events:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listEvents
      summary: List recent events, oldest first (hawser only)
      description: A caller without ALTER on the cluster gets no events that name topics or groups which it may not describe.
      parameters:
        - {name: after, in: query, schema: {type: integer, format: int64, minimum: 0, default: 0}, description: Only events with a higher number}
        - {name: limit, in: query, schema: {type: integer, format: int64, minimum: 0, default: 100}, description: 'Number of newest events to return, at most 1000'}
        - {name: partitions, in: query, schema: {type: boolean, default: true}, description: 'false leaves out events of single partitions. A failing source causes many of them'}
        - {name: link_name, in: query, schema: {type: string}, description: Only events of this link}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/EventList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/trends:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listTrends
      summary: Get lag, RPO and rates over time, as shown in the graphs of the console (hawser only)
      description: Each broker stores a sample a minute for 24 hours. It has the totals, and the links, mirror topics and consumer groups with the most problems. The response adds up the samples of the running brokers. It leaves out graphs that include a topic or group which the caller may not describe.
      parameters:
        - {name: minutes, in: query, schema: {type: integer, format: int64, minimum: 0, default: 1440}, description: 'Length of the time until now, from 1 to 1440 minutes'}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/TrendList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/link-error-codes:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listLinkErrorCodes
      summary: List the error codes of links, mirror topics and tasks, and what to do about each (hawser only)
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/LinkErrorCodeList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listLinks
      summary: List the cluster links
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/LinkList'}}}
        default: {$ref: '#/components/responses/Failure'}
    post:
      operationId: createLink
      summary: Create a cluster link
      parameters:
        - $ref: '#/components/parameters/link_name_query'
        - $ref: '#/components/parameters/validate_link'
        - $ref: '#/components/parameters/validate_only'
        - {name: preview, in: query, schema: {type: boolean, default: false}, description: 'With validate_only, return the topics of the source (hawser only)'}
      requestBody:
        required: false
        content: {application/json: {schema: {$ref: '#/components/schemas/CreateLinkRequest'}}}
      responses:
        '201':
          description: Created
          content: {application/json: {schema: {$ref: '#/components/schemas/Link'}}}
        '200':
          description: The request is valid (preview)
          content: {application/json: {schema: {$ref: '#/components/schemas/LinkPreview'}}}
        '204':
          description: The request is valid (validate_only). Each warning about the link is in a header Warning
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    get:
      operationId: getLink
      summary: Get a cluster link
      parameters:
        - $ref: '#/components/parameters/include_tasks'
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Link'}}}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      operationId: deleteLink
      summary: Delete a cluster link. It fails with 409 if the link has mirror topics that are not STOPPED
      description: >-
        Afterwards, the link's topics on this cluster accept writes, also if the link had a target. A target loses hawser's locks. With force, the
        fence of a failover stays on the source.
      parameters:
        - $ref: '#/components/parameters/force'
        - $ref: '#/components/parameters/validate_only'
      responses:
        '204':
          description: Done. Each warning about what the link leaves behind is in a header Warning
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/configs:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    get:
      operationId: listLinkConfigs
      summary: List all configs of a link
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/LinkConfigList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/configs/{config_name}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
      - $ref: '#/components/parameters/config_name'
    get:
      operationId: getLinkConfig
      summary: Get a config of a link
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/LinkConfig'}}}
        default: {$ref: '#/components/responses/Failure'}
    put:
      operationId: updateLinkConfig
      summary: Set a config of a link
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/UpdateConfigRequest'}}}
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
    delete:
      operationId: deleteLinkConfig
      summary: Reset a config of a link to its default
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/configs:alter:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    put:
      operationId: alterLinkConfigs
      summary: Change configs of a link. If one change is not valid, none is made
      parameters:
        - $ref: '#/components/parameters/try_link'
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterConfigsRequest'}}}
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
    post:
      operationId: alterLinkConfigsByPost
      summary: Same as PUT, for clients that use POST
      parameters:
        - $ref: '#/components/parameters/try_link'
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterConfigsRequest'}}}
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/configs:compare:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: compareLinkConfigs
      summary: Compare configs, including secrets, with those of the link, and list the differences (hawser only)
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterConfigsRequest'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ComparedConfigs'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/configs:plan-move:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: planMove
      summary: Show what the link would move to its target with these configs, and change nothing (hawser only)
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterConfigsRequest'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/MovePlan'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/readiness:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    get:
      operationId: getLinkReadiness
      summary: Show what applications would miss if the link's source died now (hawser only)
      parameters:
        - {name: refresh, in: query, description: Check now. Otherwise the last result is returned, schema: {type: boolean, default: false}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Readiness'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/readiness:try-failback:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: tryFailback
      summary: hawser only. Try a failback on a scratch topic of the source, remove that again, and keep the result
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/FailbackTrialRequest'}}}
      responses:
        '200':
          description: What the trial changes, and its result unless it is a dry run
          content: {application/json: {schema: {$ref: '#/components/schemas/FailbackTrialResponse'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/rehearsals:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: startRehearsal
      summary: hawser only. Plan a failover for the clone of a rehearsal. All calls of rehearsals need a super user
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/RehearsalRequest'}}}
      responses:
        '201':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Rehearsal'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/rehearsals/{rehearsal_id}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
      - {name: rehearsal_id, in: path, required: true, schema: {type: string}}
    delete:
      operationId: cancelRehearsal
      summary: hawser only. End a rehearsal without a report
      responses:
        '204':
          description: OK
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/rehearsals/{rehearsal_id}/renewal:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
      - {name: rehearsal_id, in: path, required: true, schema: {type: string}}
    post:
      operationId: renewRehearsal
      summary: hawser only. Begin the lease of a rehearsal again
      responses:
        '204':
          description: OK
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/rehearsals/{rehearsal_id}/reads:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
      - {name: rehearsal_id, in: path, required: true, schema: {type: string}}
    post:
      operationId: readForRehearsal
      summary: hawser only. Read records for the clone. The format can change in any version
      requestBody:
        required: true
        content: {application/json: {schema: {type: object}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {type: object}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/rehearsals/{rehearsal_id}/report:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
      - {name: rehearsal_id, in: path, required: true, schema: {type: string}}
    post:
      operationId: endRehearsal
      summary: hawser only. End a rehearsal, and sign its report
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/RehearsalObserved'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/SignedRehearsal'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/source-topics:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    get:
      operationId: listSourceTopics
      summary: List the topics of the link's source cluster (hawser only)
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/SourceTopicList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/mirrors:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    get:
      operationId: listMirrors
      summary: List the mirror topics of a link. Use - as the link name for all links
      parameters:
        - $ref: '#/components/parameters/mirror_status'
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/MirrorList'}}}
        default: {$ref: '#/components/responses/Failure'}
    post:
      operationId: createMirror
      summary: Create a mirror topic. With validate_only (hawser only), only check the request
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/CreateMirrorRequest'}}}
      responses:
        '201':
          description: Created
          content: {application/json: {schema: {$ref: '#/components/schemas/Mirror'}}}
        '204':
          description: The request is valid (validate_only)
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/mirrors/{mirror_topic_name}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
      - $ref: '#/components/parameters/mirror_topic_name'
    get:
      operationId: getMirror
      summary: Get a mirror topic
      parameters:
        - $ref: '#/components/parameters/include_state_transition_errors'
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Mirror'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/mirrors/{mirror_topic_name}/verification:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
      - $ref: '#/components/parameters/mirror_topic_name'
    post:
      operationId: startMirrorVerification
      summary: Start to compare a mirror topic with its source (hawser only)
      responses:
        '202':
          description: Started
          content: {application/json: {schema: {$ref: '#/components/schemas/Verification'}}}
        default: {$ref: '#/components/responses/Failure'}
    get:
      operationId: getMirrorVerification
      summary: Get the last verification of a mirror topic (hawser only)
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Verification'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/mirrors:promote:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: promoteMirrors
      summary: Stop mirroring after the mirror topics have caught up, and make them writable
      parameters:
        - $ref: '#/components/parameters/validate_only'
        - $ref: '#/components/parameters/include_partition_level_truncation_data'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterMirrorsRequest'}}}
      responses:
        '200':
          description: The result for each topic, with the error if it failed
          content: {application/json: {schema: {$ref: '#/components/schemas/AlteredMirrorList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/mirrors:failover:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: failoverMirrors
      summary: Stop mirroring now, and make the mirror topics writable
      parameters:
        - $ref: '#/components/parameters/validate_only'
        - $ref: '#/components/parameters/allow_two_writers'
        - $ref: '#/components/parameters/release_from_restore'
        - $ref: '#/components/parameters/keep_torn'
        - $ref: '#/components/parameters/offset_gap'
        - $ref: '#/components/parameters/include_partition_level_truncation_data'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterMirrorsRequest'}}}
      responses:
        '200':
          description: The result for each topic, with the error if it failed
          content: {application/json: {schema: {$ref: '#/components/schemas/AlteredMirrorList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/mirrors:recover:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: recoverMirrors
      summary: hawser only. Fail over as of a time, or at offsets. It changes all topics or none
      parameters:
        - $ref: '#/components/parameters/validate_only'
        - $ref: '#/components/parameters/offset_gap'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/RecoveryRequest'}}}
      responses:
        '200':
          description: The result for each topic
          content: {application/json: {schema: {$ref: '#/components/schemas/AlteredMirrorList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/mirrors:failback:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: failbackMirrors
      summary: hawser only. Return STOPPED topics to their source, and mirror them again
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/PushRequest'}}}
      responses:
        '200':
          description: The result for each topic, with the error if it was refused. The work continues in the background
          content: {application/json: {schema: {$ref: '#/components/schemas/PushOutcomeList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/mirrors:cancel-failback:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: cancelFailbacks
      summary: hawser only. Cancel failbacks, and undo their changes of configs and ACLs
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/PushRequest'}}}
      responses:
        '200':
          description: The result for each topic, with the error if it was refused. The work continues in the background
          content: {application/json: {schema: {$ref: '#/components/schemas/PushOutcomeList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/status:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    get:
      operationId: getLinkStatus
      summary: hawser only. Say which cluster is live, whether it has a standby, and what to do next
      parameters:
        - {name: refresh, in: query, schema: {type: boolean}, description: Read the source again. Do not poll with it}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/LinkStatus'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/protection:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: protectLink
      summary: hawser only. Make this cluster the standby of the whole source
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/ProtectRequest'}}}
      responses:
        '200':
          description: What was set, and what was not
          content: {application/json: {schema: {$ref: '#/components/schemas/Protection'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/switchover:failover:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: failOverLink
      summary: hawser only. Make this cluster the live one for all topics of a link
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/FailoverRequest'}}}
      responses:
        '200':
          description: The plan. With obstacles, nothing was changed. Otherwise, the work continues in the background, and the status shows it
          content: {application/json: {schema: {$ref: '#/components/schemas/SwitchPlan'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/switchover:failback:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: failBackLink
      summary: hawser only. Return all topics of a link to its source
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/FailbackRequest'}}}
      responses:
        '200':
          description: The plan. With obstacles, nothing was changed. Otherwise, the work continues in the background, and the status shows it
          content: {application/json: {schema: {$ref: '#/components/schemas/SwitchPlan'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/switchover:cancel:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: cancelSwitch
      summary: hawser only. Cancel a planned failover or a failback that has not switched yet
      parameters:
        - $ref: '#/components/parameters/validate_only'
      responses:
        '200':
          description: The plan. With obstacles, nothing was changed. Otherwise, the work continues in the background, and the status shows it
          content: {application/json: {schema: {$ref: '#/components/schemas/SwitchPlan'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/outage-report:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    get:
      operationId: getOutageReport
      summary: hawser only. Get the signed report of the present or last outage
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/SignedOutageReport'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/sync:resume:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: resumeSync
      summary: hawser only. Let ACL sync and auto-mirroring follow the source again after a failover
      parameters:
        - $ref: '#/components/parameters/validate_only'
      responses:
        '200':
          description: The ACLs of this cluster that the next sync changes
          content: {application/json: {schema: {$ref: '#/components/schemas/ResumedSync'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/source:follow:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: followSource
      summary: hawser only. Delete what a protecting link keeps although its source has lost or deleted it
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/FollowRequest'}}}
      responses:
        '200':
          description: What was given up, or would be
          content: {application/json: {schema: {$ref: '#/components/schemas/FollowPlan'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/repairs:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: repairLink
      summary: hawser only. Give the live cluster the records, topics and ACLs that it lacks
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/RepairRequest'}}}
      responses:
        '200':
          description: What was repaired, or would be
          content: {application/json: {schema: {$ref: '#/components/schemas/Repair'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/fences:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    get:
      operationId: listFences
      summary: hawser only. List the fences on the source of a link
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/FenceList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/footprint:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    get:
      operationId: listFootprint
      summary: hawser only. List the ACLs, configs and topics that hawser has put on the other cluster for a time
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/FootprintItemList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/fences:create:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: createFences
      summary: hawser only. Deny writes on the source of topics that were failed over or promoted
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/FenceRequest'}}}
      responses:
        '200':
          description: The fences of the command. The work continues in the background
          content: {application/json: {schema: {$ref: '#/components/schemas/FenceList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/fences:delete:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: deleteFences
      summary: hawser only. Allow writes on the source again
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/FenceRequest'}}}
      responses:
        '200':
          description: The fences of the command. The work continues in the background
          content: {application/json: {schema: {$ref: '#/components/schemas/FenceList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/pushes:create:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: createPushes
      summary: hawser only. Start to copy topics into the target of a link with the mode PUSH
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/PushRequest'}}}
      responses:
        '200':
          description: The result for each topic, with the error if it was refused. The work continues in the background
          content: {application/json: {schema: {$ref: '#/components/schemas/PushOutcomeList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/pushes:complete:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: completePushes
      summary: hawser only. Push the remaining records and offsets, compare, and open the target's topics
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/PushRequest'}}}
      responses:
        '200':
          description: The result for each topic, with the error if it was refused. The work continues in the background
          content: {application/json: {schema: {$ref: '#/components/schemas/PushOutcomeList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/pushes:delete:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: deletePushes
      summary: hawser only. Stop pushing, and restore the configs and ACLs of the target's topics
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/PushRequest'}}}
      responses:
        '200':
          description: The result for each topic, with the error if it was refused. The work continues in the background
          content: {application/json: {schema: {$ref: '#/components/schemas/PushOutcomeList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/pushes:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    get:
      operationId: listPushes
      summary: hawser only. List the pushes and failbacks of a link, or of all links with the name '-'
      responses:
        '200':
          description: The pushes and failbacks, including those that have ended
          content: {application/json: {schema: {$ref: '#/components/schemas/PushList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/mirrors:pause:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: pauseMirrors
      summary: Pause mirroring
      parameters:
        - $ref: '#/components/parameters/validate_only'
        - $ref: '#/components/parameters/include_partition_level_truncation_data'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterMirrorsRequest'}}}
      responses:
        '200':
          description: The result for each topic, with the error if it failed
          content: {application/json: {schema: {$ref: '#/components/schemas/AlteredMirrorList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/mirrors:resume:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: resumeMirrors
      summary: Resume mirroring
      parameters:
        - $ref: '#/components/parameters/validate_only'
        - $ref: '#/components/parameters/include_partition_level_truncation_data'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterMirrorsRequest'}}}
      responses:
        '200':
          description: The result for each topic, with the error if it failed
          content: {application/json: {schema: {$ref: '#/components/schemas/AlteredMirrorList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/mirrors:reverse-and-start-mirror:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: reverseAndStartMirrors
      summary: Swap source and mirror topic, and start the new mirror topic
      parameters:
        - $ref: '#/components/parameters/validate_only'
        - $ref: '#/components/parameters/include_partition_level_truncation_data'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterMirrorsRequest'}}}
      responses:
        '200':
          description: The result for each topic, with the error if it failed
          content: {application/json: {schema: {$ref: '#/components/schemas/AlteredMirrorList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/mirrors:reverse-and-pause-mirror:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: reverseAndPauseMirrors
      summary: Swap source and mirror topic, and leave the new mirror topic paused
      parameters:
        - $ref: '#/components/parameters/validate_only'
        - $ref: '#/components/parameters/include_partition_level_truncation_data'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterMirrorsRequest'}}}
      responses:
        '200':
          description: The result for each topic, with the error if it failed
          content: {application/json: {schema: {$ref: '#/components/schemas/AlteredMirrorList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/links/{link_name}/mirrors:truncate-and-restore:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/link_name'
    post:
      operationId: truncateAndRestoreMirrors
      summary: Truncate topics to the offsets shared with the other cluster, and mirror them from that cluster
      parameters:
        - $ref: '#/components/parameters/validate_only'
        - $ref: '#/components/parameters/paused'
        - name: confirm_truncated
          in: query
          description: hawser only. The sum of messages_truncated of the topics for which a dry run says needs_confirmation. Without it, those are refused
          schema: {type: integer, format: int64, minimum: 0}
        - name: max_truncated
          in: query
          description: hawser only. The command fails with 412 if it would remove more records than this from all its topics together
          schema: {type: integer, format: int64, minimum: 0}
        - $ref: '#/components/parameters/include_partition_level_truncation_data'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterMirrorsRequest'}}}
      responses:
        '200':
          description: The result for each topic, with the error if it failed
          content: {application/json: {schema: {$ref: '#/components/schemas/AlteredMirrorList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/topics:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listTopics
      summary: List the topics
      parameters:
        - {name: size_of, in: query, schema: {type: string}, description: 'Up to 100 names with commas. Lists only these topics, with size_bytes (hawser only)'}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/TopicList'}}}
        default: {$ref: '#/components/responses/Failure'}
    post:
      operationId: createTopic
      summary: Create a topic
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/CreateTopicRequest'}}}
      responses:
        '201':
          description: Created
          content: {application/json: {schema: {$ref: '#/components/schemas/Topic'}}}
        '200':
          description: The request is valid (validate_only)
          content: {application/json: {schema: {$ref: '#/components/schemas/Topic'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/topics/{topic_name}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/topic_name'
    get:
      operationId: getTopic
      summary: Get a topic
      parameters:
        - $ref: '#/components/parameters/include_authorized_operations'
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Topic'}}}
        default: {$ref: '#/components/responses/Failure'}
    patch:
      operationId: updatePartitionCount
      summary: Increase the number of partitions
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/UpdatePartitionsRequest'}}}
      responses:
        '200':
          description: Done
          content: {application/json: {schema: {$ref: '#/components/schemas/Topic'}}}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      operationId: deleteTopic
      summary: Delete a topic
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/topics/-/configs:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listAllTopicConfigs
      summary: List the configs of all topics
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/TopicConfigList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/topics/{topic_name}/records:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/topic_name'
    post:
      operationId: produceRecords
      summary: Produce records
      description: >
        The body is one JSON object for each record, one after the other. The response has one JSON object for each
        record, in the same order, while the request may still be open. Its error_code is 200 if the record is synced to disk.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/ProduceRequest'}}}
      responses:
        '200':
          description: The results, one for each record
          content: {application/json: {schema: {$ref: '#/components/schemas/ProduceResponse'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/topics/{topic_name}/configs:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/topic_name'
    get:
      operationId: listTopicConfigs
      summary: List all configs of a topic
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/TopicConfigList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/topics/{topic_name}/configs/{config_name}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/topic_name'
      - $ref: '#/components/parameters/config_name'
    get:
      operationId: getTopicConfig
      summary: Get a config of a topic
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/TopicConfig'}}}
        default: {$ref: '#/components/responses/Failure'}
    put:
      operationId: updateTopicConfig
      summary: Set a config of a topic
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/UpdateConfigRequest'}}}
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
    delete:
      operationId: deleteTopicConfig
      summary: Reset a config of a topic to its default
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/topics/{topic_name}/configs:alter:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/topic_name'
    post:
      operationId: alterTopicConfigs
      summary: Change configs of a topic. If one change is not valid, none is made
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterConfigsRequest'}}}
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
    put:
      operationId: alterTopicConfigsByPut
      summary: Same as POST, for clients that use PUT
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterConfigsRequest'}}}
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/topics/{topic_name}/default-configs:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/topic_name'
    get:
      operationId: listDefaultTopicConfigs
      summary: List the default configs of a new topic with this name
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/TopicConfigList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/topics/{topic_name}/partitions:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/topic_name'
    get:
      operationId: listPartitions
      summary: List the partitions of a topic
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/PartitionList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/topics/{topic_name}/partitions/{partition_id}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/topic_name'
      - $ref: '#/components/parameters/partition_id'
    get:
      operationId: getPartition
      summary: Get a partition
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Partition'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/topics/{topic_name}/partitions/{partition_id}/records:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/topic_name'
      - $ref: '#/components/parameters/partition_id'
    get:
      operationId: readRecords
      summary: Read records of a partition (hawser only)
      description: >
        Returns records in the order of their offsets, also those of open and aborted transactions. To read on, repeat the request with
        the offset next_offset. A search for a key or value can return no records before the end of the partition, because each request reads a limited amount of data.
      parameters:
        - {name: offset, in: query, schema: {type: integer, format: int64, minimum: 0, default: 0}, description: Lowest offset to return}
        - {name: timestamp, in: query, schema: {type: integer, format: int64, minimum: 0}, description: 'Start at the first record with this timestamp or a later one, in ms since 1970. Cannot be used with offset'}
        - {name: before_offset, in: query, schema: {type: integer, format: int64, minimum: 0}, description: Return only records with lower offsets}
        - {name: key, in: query, schema: {type: string}, description: Return only records with this key}
        - {name: value_contains, in: query, schema: {type: string}, description: 'Return only records whose value, or its decoded JSON, contains this text'}
        - {name: limit, in: query, schema: {type: integer, format: int64, minimum: 0, default: 50}, description: 'Number of records to return, at most 100'}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/RecordList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/topics/{topic_name}/partitions/{partition_id}/replicas:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/topic_name'
      - $ref: '#/components/parameters/partition_id'
    get:
      operationId: listReplicas
      summary: List the replicas of a partition
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ReplicaList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/topics/{topic_name}/partitions/{partition_id}/replicas/{broker_id}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/topic_name'
      - $ref: '#/components/parameters/partition_id'
      - $ref: '#/components/parameters/broker_id'
    get:
      operationId: getReplica
      summary: Get a replica
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Replica'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/acls:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listAcls
      summary: List the ACLs that match the query
      parameters:
        - {name: resource_type, in: query, schema: {type: string}}
        - {name: resource_name, in: query, schema: {type: string}}
        - {name: pattern_type, in: query, schema: {type: string}}
        - {name: principal, in: query, schema: {type: string}}
        - {name: host, in: query, schema: {type: string}}
        - {name: operation, in: query, schema: {type: string}}
        - {name: permission, in: query, schema: {type: string}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/AclList'}}}
        default: {$ref: '#/components/responses/Failure'}
    post:
      operationId: createAcl
      summary: Create an ACL
      parameters:
        - $ref: '#/components/parameters/refuse_mistakes'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/CreateAclRequest'}}}
      responses:
        '201': {description: Created}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      operationId: deleteAcls
      summary: Delete the ACLs that match the query
      parameters:
        - {name: resource_type, in: query, schema: {type: string}}
        - {name: resource_name, in: query, schema: {type: string}}
        - {name: pattern_type, in: query, schema: {type: string}}
        - {name: principal, in: query, schema: {type: string}}
        - {name: host, in: query, schema: {type: string}}
        - {name: operation, in: query, schema: {type: string}}
        - {name: permission, in: query, schema: {type: string}}
      responses:
        '200':
          description: The deleted ACLs
          content: {application/json: {schema: {$ref: '#/components/schemas/DeletedAcls'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/acls:batch:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    post:
      operationId: createAcls
      summary: Create ACLs. If one is not valid, none is created
      parameters:
        - $ref: '#/components/parameters/refuse_mistakes'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/CreateAclsRequest'}}}
      responses:
        '201': {description: Created}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/consumer-groups:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listConsumerGroups
      summary: List the consumer groups
      parameters:
        - name: all_types
          in: query
          description: Also list share groups and streams groups. The paths of a consumer group work for them too. The current offset of a share group is its start offset, and its lag counts the unfinished records.
          schema: {type: boolean, default: false}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/GroupList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/share-groups:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listShareGroups
      summary: List the share groups
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ShareGroupList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/streams-groups:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listStreamsGroups
      summary: List the streams groups
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/StreamsGroupList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/consumer-groups/{consumer_group_id}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/consumer_group_id'
    get:
      operationId: getConsumerGroup
      summary: Get a consumer group
      parameters:
        - $ref: '#/components/parameters/include_authorized_operations'
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Group'}}}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      operationId: deleteGroup
      summary: Delete a consumer group without members, and its offsets (an addition of hawser)
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/consumer-groups/{consumer_group_id}/consumers:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/consumer_group_id'
    get:
      operationId: listConsumers
      summary: List the members of a group
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ConsumerList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/broker-configs:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listClusterConfigs
      summary: List the configs that are set for all brokers
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ClusterConfigList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/broker-configs/{config_name}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/config_name'
    get:
      operationId: getClusterConfig
      summary: Get a config of all brokers
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ClusterConfig'}}}
        default: {$ref: '#/components/responses/Failure'}
    put:
      operationId: updateClusterConfig
      summary: Set a config of all brokers
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/UpdateConfigRequest'}}}
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
    delete:
      operationId: deleteClusterConfig
      summary: Reset a config of all brokers to its default
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/broker-configs:alter:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    post:
      operationId: alterClusterConfigs
      summary: Change configs of all brokers. If one change is not valid, none is made
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterConfigsRequest'}}}
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/brokers/{broker_id}/configs:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/broker_id'
    get:
      operationId: listBrokerConfigs
      summary: List all configs of a broker
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/BrokerConfigList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/brokers/{broker_id}/configs/{config_name}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/broker_id'
      - $ref: '#/components/parameters/config_name'
    get:
      operationId: getBrokerConfig
      summary: Get a config of a broker
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/BrokerConfig'}}}
        default: {$ref: '#/components/responses/Failure'}
    put:
      operationId: updateBrokerConfig
      summary: Set a config of a broker
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/UpdateConfigRequest'}}}
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
    delete:
      operationId: deleteBrokerConfig
      summary: Reset a config of a broker to its default
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/brokers/{broker_id}/configs:alter:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/broker_id'
    post:
      operationId: alterBrokerConfigs
      summary: Change configs of a broker. If one change is not valid, none is made
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterConfigsRequest'}}}
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/client-quotas:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listClientQuotas
      summary: List the client quotas (hawser only)
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ClientQuotaList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/client-quotas:alter:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    post:
      operationId: alterClientQuotas
      summary: Set and remove client quotas. If one change is not valid, none is made
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterClientQuotasRequest'}}}
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/replays:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    post:
      operationId: replayRecords
      summary: Repair the records of some topics, or list them (hawser only)
      description: >-
        Needs ALTER on the cluster, READ on each named topic and WRITE on its live topic. A request works for about 30 s. Send it again while a
        result has more. With validate_only, it counts and lists the records.
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/ReplayRequest'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/ReplayList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/users:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listUsers
      summary: List the users with SCRAM credentials (hawser only)
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/UserList'}}}
        default: {$ref: '#/components/responses/Failure'}
    post:
      operationId: setUser
      summary: Create a user or change a password
      description: With the header "If-None-Match" set to *, the request fails with 412 if the user exists.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/SetUserRequest'}}}
      responses:
        '201':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/User'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/users:import:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    post:
      operationId: importUsers
      summary: Import users of another cluster, with their passwords or SCRAM keys (hawser only)
      description: Needs ALTER on the cluster. If one user is not valid, nothing is changed. Credentials that are the same keep their salts.
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/ImportUsersRequest'}}}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/UserImportList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/users/{user_name}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/user_name'
    get:
      operationId: getUser
      summary: Get a user
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/User'}}}
        default: {$ref: '#/components/responses/Failure'}
    delete:
      operationId: deleteUser
      summary: Delete the credentials of a user, all or those of one mechanism
      parameters:
        - {name: mechanism, in: query, schema: {type: string}}
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/consumer-groups/{consumer_group_id}/consumers/{consumer_id}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/consumer_group_id'
      - $ref: '#/components/parameters/consumer_id'
    get:
      operationId: getConsumer
      summary: Get a member of a group
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Consumer'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/consumer-groups/{consumer_group_id}/consumers/{consumer_id}/assignments:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/consumer_group_id'
      - $ref: '#/components/parameters/consumer_id'
    get:
      operationId: listAssignments
      summary: List the partitions that are assigned to a member
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/AssignmentList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/consumer-groups/{consumer_group_id}/consumers/{consumer_id}/assignments/{topic_name}/partitions/{partition_id}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/consumer_group_id'
      - $ref: '#/components/parameters/consumer_id'
      - $ref: '#/components/parameters/topic_name'
      - $ref: '#/components/parameters/partition_id'
    get:
      operationId: getAssignment
      summary: Get a partition that is assigned to a member
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Assignment'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/consumer-groups/{consumer_group_id}/lags:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/consumer_group_id'
    get:
      operationId: listLags
      summary: List the lag of a group for each partition
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/LagList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/consumer-groups/{consumer_group_id}/lags/{topic_name}/partitions/{partition_id}:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/consumer_group_id'
      - $ref: '#/components/parameters/topic_name'
      - $ref: '#/components/parameters/partition_id'
    get:
      operationId: getLag
      summary: Get the lag of a group on one partition
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Lag'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/consumer-groups/-/lag-summary:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
    get:
      operationId: listLagSummaries
      summary: The lag of every consumer group (an addition of hawser)
      parameters:
        - {name: include_topics, in: query, schema: {type: boolean, default: false}, description: Add the lag of each group by topic}
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/LagSummaryList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/consumer-groups/{consumer_group_id}/offsets:reset:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/consumer_group_id'
    post:
      operationId: resetOffsets
      summary: Change the committed offsets of a group without members (an addition of hawser)
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/ResetOffsetsRequest'}}}
      responses:
        '200':
          description: The offsets before and after the change
          content: {application/json: {schema: {$ref: '#/components/schemas/ChangedOffsetList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/consumer-groups/{consumer_group_id}/configs:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/consumer_group_id'
    get:
      operationId: listGroupConfigs
      summary: List all configs of a group. It need not exist yet (hawser only)
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/GroupConfigList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/consumer-groups/{consumer_group_id}/configs:alter:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/consumer_group_id'
    post:
      operationId: alterGroupConfigs
      summary: Change configs of a group. If one change is not valid, none is made (hawser only)
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/AlterConfigsRequest'}}}
      responses:
        '204':
          description: Done
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/consumer-groups/{consumer_group_id}/offsets:delete:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/consumer_group_id'
    post:
      operationId: deleteOffsets
      summary: Delete the committed offsets of a group on topics that no member subscribes to (an addition of hawser)
      parameters:
        - $ref: '#/components/parameters/validate_only'
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/DeleteOffsetsRequest'}}}
      responses:
        '200':
          description: The deleted offsets
          content: {application/json: {schema: {$ref: '#/components/schemas/ChangedOffsetList'}}}
        default: {$ref: '#/components/responses/Failure'}
  /clusters/{cluster_id}/consumer-groups/{consumer_group_id}/lag-summary:
    parameters:
      - $ref: '#/components/parameters/cluster_id'
      - $ref: '#/components/parameters/consumer_group_id'
    get:
      operationId: getLagSummary
      summary: Get the total and the highest lag of a group
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/LagSummary'}}}
        default: {$ref: '#/components/responses/Failure'}
  /health/live:
    servers: [{url: /}]
    get:
      operationId: live
      summary: Check that the process is running
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Health'}}}
  /health/ready:
    servers: [{url: /}]
    get:
      operationId: ready
      summary: Check that the broker accepts requests
      responses:
        '200':
          description: OK
          content: {application/json: {schema: {$ref: '#/components/schemas/Health'}}}
        '503':
          description: Not ready. The body has the reason
          content: {application/json: {schema: {$ref: '#/components/schemas/Health'}}}
components:
  securitySchemes:
    basic: {type: http, scheme: basic, description: 'A SASL user of the cluster, or any name with the token of the cluster as its password'}
    bearer: {type: http, scheme: bearer, bearerFormat: JWT, description: 'A token as for the SASL mechanism OAUTHBEARER, or the token of the cluster'}
    token: {type: apiKey, in: header, name: Hawser-Token, description: 'The token of the cluster, which gives all permissions. Without any credential, requests about a link with a login, or about its copies, fail with 401'}
  parameters:
    cluster_id: {name: cluster_id, in: path, required: true, schema: {type: string}}
    link_name: {name: link_name, in: path, required: true, schema: {type: string}}
    config_name: {name: config_name, in: path, required: true, schema: {type: string}}
    mirror_topic_name: {name: mirror_topic_name, in: path, required: true, schema: {type: string}}
    topic_name: {name: topic_name, in: path, required: true, schema: {type: string}}
    partition_id: {name: partition_id, in: path, required: true, schema: {type: integer, format: int32}}
    broker_id: {name: broker_id, in: path, required: true, schema: {type: integer, format: int32}}
    consumer_id: {name: consumer_id, in: path, required: true, schema: {type: string}}
    user_name: {name: user_name, in: path, required: true, schema: {type: string}}
    consumer_group_id: {name: consumer_group_id, in: path, required: true, schema: {type: string}}
    link_name_query: {name: link_name, in: query, required: true, schema: {type: string}, description: 'Name of the new link: 1 to 200 ASCII letters, digits, ".", "_" and "-"'}
    include_authorized_operations: {name: include_authorized_operations, in: query, schema: {type: boolean, default: false}, description: Add what the caller may do with the resource}
    refuse_mistakes: {name: refuse_mistakes, in: query, schema: {type: boolean, default: false}, description: 'hawser only. Fail with 412 if an ACL cannot match what it seems to mean, such as the literal name ord* or the host localhost'}
    validate_link: {name: validate_link, in: query, schema: {type: boolean, default: true}, description: Test the connection to the other cluster first}
    try_link: {name: validate_link, in: query, schema: {type: boolean, default: false}, description: 'hawser only. If a change affects the connection to the other cluster, test the new connection first. If the test fails, nothing is changed. An empty list of changes tests the stored connection. Changed filters are refused if they select topics that a standby has of its own, and a header Warning names those that match nothing'}
    validate_only: {name: validate_only, in: query, schema: {type: boolean, default: false}, description: Check the request without changing anything. A field of this name in the body has the same effect}
    include_tasks: {name: include_tasks, in: query, schema: {type: boolean, default: false}}
    force: {name: force, in: query, schema: {type: boolean, default: false}, description: 'Delete the link even if it has mirror topics that are not STOPPED. These topics are failed over'}
    mirror_status:
      name: mirror_status
      in: query
      schema: {$ref: '#/components/schemas/MirrorStatus'}
    include_state_transition_errors: {name: include_state_transition_errors, in: query, schema: {type: boolean, default: false}}
    allow_two_writers: {name: allow_two_writers, in: query, description: 'hawser only. Fail over even if the topic was handed over in a reversal and the other cluster may accept writes', schema: {type: boolean, default: false}}
    release_from_restore: {name: release_from_restore, in: query, description: 'hawser only. Release a STOPPED topic from the restore of a cluster that is gone', schema: {type: boolean, default: false}}
    keep_torn: {name: keep_torn, in: query, description: 'hawser only. Keep every mirrored record, also parts of transactions', schema: {type: boolean, default: false}}
    offset_gap: {name: offset_gap, in: query, description: 'hawser only. Number of offsets that stay unused in each partition, for a later failback. Default: failover.offset.gap of the link, or a gap that hawser sizes', schema: {type: integer, format: int64, minimum: 0, maximum: 100000000}}
    paused: {name: paused, in: query, description: 'hawser only. Leave the restored mirror topic paused', schema: {type: boolean, default: false}}
    include_partition_level_truncation_data: {name: include_partition_level_truncation_data, in: query, schema: {type: boolean, default: false}}
  responses:
    Failure:
      description: Error
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
  schemas:
    Error:
      type: object
      additionalProperties: false
      required: [error_code, message]
      properties:
        error_code: {type: integer, format: int32}
        message: {type: string}
    Health:
      type: object
      additionalProperties: false
      required: [status]
      properties:
        status: {type: string, enum: [ok, not ready]}
        restore: {type: string, description: What waits or is kept after a restore}
        message: {type: string}
    Metadata:
      type: object
      additionalProperties: false
      required: [self]
      properties:
        self: {type: string, format: uri}
        resource_name: {type: string, nullable: true}
    ListMetadata:
      type: object
      additionalProperties: false
      required: [self, next]
      properties:
        self: {type: string, format: uri}
        next: {type: string, nullable: true}
        missing: {type: string, description: 'An addition of hawser: the part of the list that is unknown, and why, as when a broker does not answer'}
    Related:
      type: object
      additionalProperties: false
      required: [related]
      properties:
        related: {type: string, format: uri}
    ConfigData:
      type: object
      additionalProperties: false
      required: [name]
      properties:
        name: {type: string}
        value: {type: string, nullable: true}
    CreateLinkRequest:
      type: object
      additionalProperties: false
      properties:
        source_cluster_id: {type: string}
        destination_cluster_id: {type: string}
        remote_cluster_id: {type: string}
        cluster_link_id: {type: string}
        configs: {type: array, items: {$ref: '#/components/schemas/ConfigData'}}
        target:
          type: object
          description: 'hawser only. Makes the link a migration to this Kafka. It becomes a link with the mode PUSH, named by target.link or NAME-target'
          additionalProperties: false
          properties:
            cluster_id: {type: string}
            configs: {type: array, items: {$ref: '#/components/schemas/ConfigData'}}
        replace_copies: {type: array, items: {type: string}, description: 'hawser only. The foreign_copies of the plan, which hawser may delete on the standby'}
    ClusterOfLink:
      type: string
      description: hawser only, and only for a link with a target. live_on is where the producers of a topic belong, and copy_on gets a copy
      enum: [SOURCE, HERE, TARGET, NOWHERE]
    Missing:
      type: object
      description: hawser only. What the target is known to lack, from the last contact with the source until a repair or an acknowledgement
      additionalProperties: false
      required: [offsets, counted]
      properties:
        offsets: {type: integer, format: int64, description: 'At least so many offsets. If counted is true, at most so many records'}
        counted: {type: boolean, description: Hawser has read the source since the failover}
    TopicRow:
      type: object
      description: Where a topic of a move or migration stands. Without age_ms, that was true within the last 15 s
      additionalProperties: false
      required: [topic, state, lag, rpo_ms, caught_up]
      properties:
        topic: {type: string}
        state: {type: string, enum: [BLOCKED, UNKNOWN, CAN_MOVE, MOVING, RETURNING, COPYING, IN_USE, NOT_MIRRORED, MOVED]}
        live_on: {$ref: '#/components/schemas/ClusterOfLink'}
        copy_on: {$ref: '#/components/schemas/ClusterOfLink'}
        missing: {$ref: '#/components/schemas/Missing'}
        returned: {type: boolean, description: 'It has failed back, and hawser has seen no producer on the source since'}
        waits_for:
          type: array
          items: {type: string, enum: [ERROR, SOURCE, TARGET, CHECK, FIRST_COPY, RECORDS, GROUPS, PRODUCERS, TRANSACTION, OFFSETS, REGISTRY, PROMOTION,
            QUIET_TIME, DECISION, COPY_BACK, COMMAND, FAILBACK, CANCELLATION, LEADER, OTHER_TOPIC, COMMITS, REPAIR]}
        partition: {type: integer, description: The partition of the topic that a standby waits for}
        other_topic: {type: string, description: The topic that has the rest of its transactions}
        open_ms: {type: integer, format: int64, description: For how long an open transaction has held back its records. rpo_ms does not count those}
        text: {type: string, description: 'What it waits for, for people'}
        code: {type: string, description: Of the error that blocks it}
        groups: {type: array, items: {type: string}, description: The first 20 groups that it waits for}
        group_count: {type: integer}
        lag: {type: integer, format: int64, nullable: true, description: 'Offsets of the source that its destination lacks. Null if unknown, and after its move'}
        rpo_ms: {type: integer, format: int64, nullable: true}
        caught_up: {type: boolean}
        percent: {type: integer, description: An estimate of how much is copied}
        left_ms: {type: integer, format: int64}
        age_ms: {type: integer, format: int64, description: Set if the state comes from old answers of the source}
    GroupRow:
      type: object
      description: Where a group of a move or migration stands. Without age_ms, that was true within the last 15 s
      additionalProperties: false
      required: [group, runs_on, topics, topic_count, offsets, text]
      properties:
        group: {type: string}
        runs_on: {type: string, enum: [SOURCE, TARGET, BOTH, NOWHERE, NOT_ON_SOURCE, NOT_ON_TARGET, UNKNOWN]}
        topics: {type: array, items: {type: string}, description: The first 20 topics of the link that it reads}
        topic_count: {type: integer}
        offsets: {type: string, enum: [FOLLOWING, ARRIVING, SAME, DIFFERENT, OWN, UNKNOWN], description: 'At the destination, compared with the source'}
        text: {type: string, description: The same for people}
        age_ms: {type: integer, format: int64}
    MovePlan:
      type: object
      additionalProperties: false
      required: [summary, topics, partitions, bytes, offsets_to_fill, fill_ms, translated, refused, costs, refusals, steps]
      properties:
        summary: {type: string}
        topics: {type: integer}
        partitions: {type: integer}
        bytes: {type: integer, format: int64, nullable: true, description: What this cluster would store. Null if the source does not tell}
        offsets_to_fill: {type: integer, format: int64, description: 'Offsets without a record, which the target must use up'}
        fill_ms: {type: integer, format: int64, description: An estimate of the time for them}
        time_ms: {type: integer, format: int64, description: An estimate of the whole first copy}
        target_bytes: {type: integer, format: int64, description: What each replica on the target stores afterwards}
        filler_bytes: {type: integer, format: int64, description: What fillers add to that until Kafka removes them}
        marked: {type: array, items: {type: string}, description: Topics that get transaction markers}
        foreign_copies: {type: array, items: {type: string}, description: 'Topics that a standby has from another replicator. To replace them, name them in replace_copies'}
        acknowledgements: {type: array, items: {type: string}, description: 'Findings that the plan shows. To confirm them, add them to check.acknowledged'}
        translated: {type: array, items: {type: string}, description: Topics that get other offsets}
        refused: {type: array, items: {type: string}, description: Topics that would stop}
        overview: {type: array, items: {$ref: '#/components/schemas/PlanLine'}, description: 'The time, the disk, and what happens to each cluster'}
        notices: {type: array, items: {type: string}, description: What applications can notice}
        costs: {type: array, items: {$ref: '#/components/schemas/PlanLine'}}
        refusals: {type: array, items: {$ref: '#/components/schemas/PlanLine'}}
        steps: {type: array, items: {$ref: '#/components/schemas/PlanLine'}, description: What hawser does on the target}
        warnings: {type: array, items: {type: string}, description: About this cluster}
    UpdateConfigRequest:
      type: object
      additionalProperties: false
      required: [value]
      properties:
        value: {type: string}
    AlterConfig:
      type: object
      additionalProperties: false
      required: [name]
      properties:
        name: {type: string}
        value: {type: string, nullable: true}
        operation: {type: string, nullable: true, enum: [SET, DELETE, null]}
    AlterConfigsRequest:
      type: object
      additionalProperties: false
      required: [data]
      properties:
        data: {type: array, items: {$ref: '#/components/schemas/AlterConfig'}}
        validate_only: {type: boolean, nullable: true}
    CreateMirrorRequest:
      type: object
      additionalProperties: false
      required: [source_topic_name]
      properties:
        source_topic_name: {type: string}
        mirror_topic_name: {type: string}
        replication_factor: {type: integer, format: int32}
        configs: {type: array, items: {$ref: '#/components/schemas/ConfigData'}}
    AlterMirrorsRequest:
      type: object
      additionalProperties: false
      properties:
        mirror_topic_names: {type: array, items: {type: string}}
        mirror_topic_name_pattern: {type: string}
        no_fence: {type: boolean, default: false, description: 'hawser only. The promotion or failover of a standby or migration creates no ACLs on the source'}
    RecoveryRequest:
      type: object
      additionalProperties: false
      required: [recovery]
      properties:
        mirror_topic_names: {type: array, items: {type: string}}
        mirror_topic_name_pattern: {type: string}
        no_fence: {type: boolean, default: false, description: 'hawser only. The promotion or failover of a standby or migration creates no ACLs on the source'}
        recovery: {$ref: '#/components/schemas/Recovery'}
    Recovery:
      type: object
      additionalProperties: false
      description: The state that the topics are to have
      properties:
        as_of_ms: {type: integer, format: int64, minimum: 0, description: A time in the recovery window}
        at_offsets:
          type: array
          description: The first offset to remove in some partitions of one topic
          items:
            type: object
            additionalProperties: false
            required: [partition_id, offset]
            properties:
              partition_id: {type: integer, format: int32}
              offset: {type: integer, format: int64}
        consistent: {type: boolean, description: 'Keep each transaction in all of its partitions or in none, which a failover does by default'}
        allow_unproven: {type: boolean, description: 'Continue although transactions may be torn, which is the default'}
        keep_torn: {type: boolean, description: Keep the transactions of which the state has only a part}
        discard_tail: {type: boolean, description: Do not save the removed records in a quarantine topic}
    Recovered:
      type: object
      additionalProperties: false
      description: hawser only. What a failover that chooses its state does to a topic
      required: [consistent, removed, discarded]
      properties:
        as_of_ms: {type: integer, format: int64, description: Time of the checkpoint that was chosen}
        consistent: {type: boolean}
        removed:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [partition_id, from_offset, to_offset]
            properties:
              partition_id: {type: integer, format: int32}
              from_offset: {type: integer, format: int64}
              to_offset: {type: integer, format: int64, description: Exclusive}
        discarded: {type: boolean}
        quarantine_topic_name: {type: string}
        group_offsets:
          type: array
          description: Committed offsets that change, at most 100. -1 stands for none
          items:
            type: object
            additionalProperties: false
            required: [group_id, partition_id, offset, set_to]
            properties:
              group_id: {type: string}
              partition_id: {type: integer, format: int32}
              offset: {type: integer, format: int64}
              set_to: {type: integer, format: int64}
    RehearsalRequest:
      type: object
      additionalProperties: false
      properties:
        mirror_topic_name_pattern: {type: string, description: 'Without it, all mirror topics of the link'}
        recovery: {$ref: '#/components/schemas/Recovery'}
        listener_name: {type: string, description: The listener whose logins the clone requires}
    Rehearsal:
      type: object
      additionalProperties: false
      required: [rehearsal_id, lease_ms, planned, clone]
      properties:
        rehearsal_id: {type: string}
        lease_ms: {type: integer, format: int64, description: The rehearsal ends if it is not renewed for this time}
        planned:
          type: object
          additionalProperties: false
          description: What the failover would have done
          required: [started, consistent, topics, partitions, records_not_mirrored, rpo_ms, offsets_removed, transactions_removed]
          properties:
            started: {type: string, format: date-time}
            as_of: {type: string, format: date-time}
            consistent: {type: boolean}
            topics: {type: integer}
            partitions: {type: integer}
            records_not_mirrored: {type: integer, format: int64, nullable: true}
            rpo_ms: {type: integer, format: int64, nullable: true}
            offsets_removed: {type: integer, format: int64}
            transactions_removed: {type: integer}
            unproven: {type: array, items: {type: string}}
        clone: {type: object, description: What the clone is built of. The format can change in any version}
    RehearsalObserved:
      type: object
      additionalProperties: false
      description: What the clone has seen
      properties:
        ready_ms: {type: integer, format: int64}
        failure: {type: string}
        principals:
          type: array
          items:
            type: object
            additionalProperties: false
            properties:
              principal: {type: string}
              read: {type: array, items: {type: string}}
              wrote: {type: array, items: {type: string}}
        groups: {type: array, items: {type: string}}
        absent_groups: {type: array, items: {type: string}}
        absent_principals: {type: array, items: {type: string}}
        refused:
          type: array
          items:
            type: object
            additionalProperties: false
            properties:
              principal: {type: string}
              api: {type: string}
              resource: {type: string}
              error: {type: string}
              count: {type: integer, format: int64}
        incomplete: {type: boolean}
    SignedRehearsal:
      type: object
      additionalProperties: false
      required: [signed_report]
      properties:
        signed_report: {type: string, description: 'A JSON Web Signature in compact form (RFC 7515, EdDSA)'}
    RecoveryWindow:
      type: object
      additionalProperties: false
      description: hawser only. How far back a failover can go
      required: [earliest_ms]
      properties:
        earliest_ms: {type: integer, format: int64}
        bytes: {type: integer, format: int64, description: Estimated size of what the source has deleted or may have compacted. Absent if unknown}
    CreateTopicRequest:
      type: object
      additionalProperties: false
      required: [topic_name]
      properties:
        topic_name: {type: string}
        partitions_count: {type: integer, format: int32}
        replication_factor: {type: integer, format: int32}
        configs: {type: array, items: {$ref: '#/components/schemas/ConfigData'}}
        validate_only: {type: boolean, nullable: true}
    UpdatePartitionsRequest:
      type: object
      additionalProperties: false
      required: [partitions_count]
      properties:
        partitions_count: {type: integer, format: int32}
    Cluster:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, controller, acls, brokers, broker_configs, consumer_groups, topics, partition_reassignments]
      properties:
        kind: {type: string, enum: [KafkaCluster]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        controller: {nullable: true, allOf: [{$ref: '#/components/schemas/Related'}]}
        acls: {$ref: '#/components/schemas/Related'}
        brokers: {$ref: '#/components/schemas/Related'}
        broker_configs: {$ref: '#/components/schemas/Related'}
        consumer_groups: {$ref: '#/components/schemas/Related'}
        topics: {$ref: '#/components/schemas/Related'}
        partition_reassignments: {$ref: '#/components/schemas/Related'}
        authorized_operations: {type: array, items: {type: string}}
        creates_topics: {type: boolean, description: 'hawser only. Comes with authorized_operations. The caller may create topics, at least under some names'}
    ClusterList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaClusterList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Cluster'}}
    Broker:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, broker_id, host, port, rack, configs, partition_replicas]
      properties:
        kind: {type: string, enum: [KafkaBroker]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        broker_id: {type: integer, format: int32}
        host: {type: string, nullable: true}
        port: {type: integer, format: int32, nullable: true}
        rack: {type: string, nullable: true}
        configs: {$ref: '#/components/schemas/Related'}
        partition_replicas: {$ref: '#/components/schemas/Related'}
        state: {type: string, enum: [RUNNING, STARTING, STOPPING, DRAINING, DRAINED, UNKNOWN], description: An addition of hawser. It is UNKNOWN without etcd}
        version: {type: string, description: An addition of hawser}
        partitions: {type: integer, format: int32, description: How many partitions the broker leads. An addition of hawser}
    BrokerList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaBrokerList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Broker'}}
    LinkState: {type: string, enum: [ACTIVE, FAILED, PAUSED, UNAVAILABLE, UNKNOWN]}
    TaskState: {type: string, enum: [UNKNOWN, ACTIVE, IN_ERROR, NOT_CONFIGURED, LINK_FAILED, LINK_UNAVAILABLE, LINK_PAUSED, FAILED_OVER]}
    TaskName: {type: string, enum: [AclSync, AutoCreateMirror, ConsumerOffsetSync, TopicConfigsSync, QuotaSync, SchemaSync], description: QuotaSync and SchemaSync are listed only while they are on.}
    Reason:
      type: string
      description: Error of a link, mirror topic or task. docs/codes.md explains each error
      enum:
        [NO_ERROR, NOT_SET, UNKNOWN, ACL_LIMIT_EXCEEDED, AUTHENTICATION_ERROR, AUTHORIZATION_ERROR, BOOTSTRAP_TCP_CONNECTION_FAILED_ERROR, BROKER_AUTHENTICATION_ERROR,
        BROKER_AUTHORIZATION_ERROR, BROKER_UNAVAILABLE, CONSUMER_GROUP_IN_USE_ERROR, CORRUPT_BATCH, DELETIONS_MAY_BE_MISSING, ILLEGAL_STATE, INTERNAL_ERROR, INVALID_BOOTSTRAP_INTERNAL_ENDPOINT_ERROR, INVALID_REQUEST_ERROR,
        INVALID_TOPIC, LINK_COORDINATOR_NOT_ENABLED_ERROR, LINK_NOT_FOUND_ERROR, MIRROR_LAG_NOT_ZERO, MISCONFIGURATION_ERROR, NON_MONOTONIC_LOG_APPEND_EPOCH,
        SCHEMA_REGISTRY_UNAVAILABLE, SCHEMA_REGISTRY_UNSUITABLE, SCHEMA_REFUSED, SCHEMA_ID_CONFLICT,
        NON_MONOTONIC_SOURCE_EPOCH, NO_PROGRESS, NO_ROOM, OVERLAPPING_BATCH, PLEDGED_TO_RESTORE, PLEDGE_WITHDRAWN, POLICY_VIOLATION_ERROR, PUSHED_RECORDS_TRUNCATED, LINK_NOT_READY, READERS_LEFT_BEHIND, READERS_NOT_MOVED, GROUP_AHEAD, UNREAD_NOT_MIRRORED, GROUP_NOT_SYNCED, DIFFERS_FROM_SOURCE, ACLS_SHARED, CLIENTS_STAY, FORWARDED_NOT_MIRRORED, BOOTSTRAP_NO_LISTENER, TRANSACTIONS_MAY_TEAR, SAVING_RECORDS, REMOTE_LINK_NOT_FOUND_ERROR, REMOTE_MIRROR_NOT_FOUND_ERROR, SECURITY_DISABLED_ERROR,
        SOURCE_PARTITIONS_DECREASED, SOURCE_TOPIC_ID_CHANGED, SOURCE_TOPIC_MAY_BE_DELETED, SOURCE_UNREACHABLE, STORAGE_ERROR, SUPPRESSED_ERRORS, TARGET_DIFFERS, TARGET_MAY_BE_LIVE, TARGET_UNREACHABLE, TIMEOUT_ERROR, TLS_ERROR,
        TOPIC_EXISTS_ERROR, UNEXPECTED_TRUNCATION, UNKNOWN_TOPIC_OR_PARTITION_ERROR, UNRESOLVABLE_BOOTSTRAP_ERROR, UNSUPPORTED_MESSAGE_FORMAT, UNSUPPORTED_MIRROR_STATE]
    Readiness:
      type: object
      additionalProperties: false
      required: [kind, metadata, link_name, ready, findings]
      properties:
        kind: {type: string, enum: [LinkReadinessData]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        link_name: {type: string}
        ready: {type: boolean, description: No error is left that is not acknowledged}
        ready_for: {type: string, description: 'What the link is checked for, by its purpose, such as "a failover"'}
        last_rehearsal_ms: {type: integer, format: int64, description: When the last successful rehearsal ended. Absent for never}
        source_read_ms: {type: integer, format: int64, description: When the source was last read. Absent if never}
        findings: {type: array, items: {$ref: '#/components/schemas/Finding'}}
        failover_loss:
          type: object
          description: What a failover of all mirror topics would lose now. Only while the source cannot be read
          additionalProperties: false
          required: [topics, topics_behind, records_at_least]
          properties:
            topics: {type: integer}
            since_ms: {type: integer, format: int64, description: The last time at which the topics had all records}
            topics_behind: {type: integer, description: Topics that never had all records. They do not count for since_ms}
            records_at_least: {type: integer, format: int64, description: What the source was known to have beyond the mirror topics}
        way_back:
          type: object
          description: Which failback the source would take, as far as reading tells. Absent if that is unknown, or if the way back is a restore
          additionalProperties: false
          required: [method, round_trip_ms, agent]
          properties:
            method: {type: string, enum: [SAME_OFFSETS, TRANSLATE_OFFSETS, NONE]}
            needs: {type: array, items: {type: string}, description: What that failback needs beside its command}
            round_trip_ms: {type: number}
            agent: {type: boolean, description: An agent that allows writes is connected}
        failback_trial: {$ref: '#/components/schemas/FailbackTrial'}
        client_addresses:
          type: array
          description: What the listeners for clients advertise, and so what clients get after a failover
          items:
            type: object
            additionalProperties: false
            required: [listener, security_protocol, addresses]
            properties:
              listener: {type: string}
              security_protocol: {type: string}
              addresses: {type: array, items: {type: string}, description: The host and port of each live broker}
    FailbackTrial:
      type: object
      additionalProperties: false
      required: [at_ms, method, lock]
      properties:
        at_ms: {type: integer, format: int64}
        principal: {type: string}
        method: {type: string, enum: [SAME_OFFSETS, TRANSLATE_OFFSETS, NONE], description: The best one that has worked}
        lock: {type: boolean, description: The source has accepted the ACLs of a lock}
        problems: {type: array, items: {type: string}}
    FailbackTrialRequest:
      type: object
      additionalProperties: false
      properties:
        configs: {type: array, items: {$ref: '#/components/schemas/ConfigData'}, description: Credentials that replace those of the link. They are not stored}
        principal: {type: string, description: 'Their name on the source, if hawser cannot tell it'}
    FailbackTrialResponse:
      type: object
      additionalProperties: false
      required: [kind, metadata, changes]
      properties:
        kind: {type: string, enum: [FailbackTrialData]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        changes: {type: array, items: {type: string}}
        result: {$ref: '#/components/schemas/FailbackTrial'}
    Finding:
      type: object
      additionalProperties: false
      required: [code, severity, message, fix, acknowledged]
      properties:
        code: {type: string, description: docs/codes.md lists the codes}
        subject: {type: string}
        severity: {type: string, enum: [ERROR, WARNING]}
        message: {type: string}
        fix: {type: string}
        fix_all: {type: string, description: 'The fix for several findings with this code, if fix names the subject'}
        acknowledged: {type: boolean}
        acknowledgement: {type: string, description: The entry of the link config check.acknowledged that accepts only this finding}
        action: {$ref: '#/components/schemas/Action'}
    CodedError:
      type: object
      additionalProperties: false
      required: [error_code, error_message]
      properties:
        error_code: {$ref: '#/components/schemas/Reason'}
        error_message: {type: string}
        about_link: {type: boolean, description: 'hawser only. A warning of a command that is about all of its topics together'}
    Task:
      type: object
      additionalProperties: false
      required: [task_name, state, errors]
      properties:
        task_name: {$ref: '#/components/schemas/TaskName'}
        state: {$ref: '#/components/schemas/TaskState'}
        errors: {type: array, items: {$ref: '#/components/schemas/CodedError'}}
    CategoryCount:
      type: object
      additionalProperties: false
      required: [state_category, count]
      properties:
        state_category: {type: string, enum: [ACTIVE, IN_ERROR, NOT_APPLICABLE, PAUSED, PENDING]}
        count: {type: integer, format: int32}
    Link:
      type: object
      additionalProperties: false
      required: [kind, metadata, source_cluster_id, destination_cluster_id, remote_cluster_id, link_name, link_id, cluster_link_id, topic_names, link_error, link_error_message, link_state, category_counts]
      properties:
        kind: {type: string, enum: [KafkaLinkData]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        source_cluster_id: {type: string, nullable: true}
        destination_cluster_id: {type: string, nullable: true}
        remote_cluster_id: {type: string, nullable: true}
        link_name: {type: string}
        link_id: {type: string, format: uuid}
        cluster_link_id: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        topic_names: {type: array, items: {type: string}}
        link_error: {$ref: '#/components/schemas/Reason'}
        link_error_message: {type: string, nullable: true}
        link_state: {$ref: '#/components/schemas/LinkState'}
        remote_link_state: {type: string, description: 'The state of the link on the other cluster, or the error code if that state is unknown.'}
        remote_link_error_message: {type: string, description: 'The message of that error.'}
        outage: {$ref: '#/components/schemas/Outage'}
        client_target: {type: string, enum: [SOURCE, HERE], description: 'The cluster that the bootstrap address and the redirections of the link lead to. Absent if it has none.'}
        tasks: {type: array, items: {$ref: '#/components/schemas/Task'}}
        category_counts: {type: array, items: {$ref: '#/components/schemas/CategoryCount'}}
        warnings: {type: array, items: {type: string}, description: 'Limitations of the link with this source. Only in the response to its creation.'}
    LinkClusters:
      type: object
      description: Both clusters of a link. The source is the other cluster, whichever role it has now.
      additionalProperties: false
      required: [here, source]
      properties:
        here: {$ref: '#/components/schemas/LinkCluster'}
        source: {$ref: '#/components/schemas/LinkCluster'}
        target: {$ref: '#/components/schemas/LinkCluster'}
        target_link: {type: string, description: The link that leads to the target of a migration}
        target_is_standby: {type: boolean, description: The link keeps its target as the standby of its source}
        reversed: {type: boolean, description: 'The link mirrors the Kafka that was typed as its standby. That Kafka is then in source, and the typed source in target'}
    LinkCluster:
      type: object
      additionalProperties: false
      properties:
        name: {type: string, description: 'The broker config hawser.cluster.name, or the link config remote.cluster.name'}
        address: {type: string, description: bootstrap.servers for the applications of that cluster}
        cluster_id: {type: string}
    LinkList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaLinkDataList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Link'}}
    LinkConfig:
      type: object
      additionalProperties: false
      description: Each boolean has two names, for two families of clients
      required: [kind, metadata, cluster_id, link_name, name, value, is_default, is_read_only, is_sensitive, default, read_only, sensitive, source, synonyms]
      properties:
        kind: {type: string, enum: [KafkaLinkConfigData]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        link_name: {type: string}
        name: {type: string}
        value: {type: string, description: Empty for a secret and for a config without a value}
        is_default: {type: boolean}
        is_read_only: {type: boolean}
        is_sensitive: {type: boolean}
        default: {type: boolean}
        read_only: {type: boolean}
        sensitive: {type: boolean}
        source: {type: string, enum: [DYNAMIC_CLUSTER_LINK_CONFIG, DEFAULT_CONFIG]}
        synonyms: {type: array, items: {type: string}}
    LinkConfigList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaLinkConfigDataList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/LinkConfig'}}
    MirrorStatus:
      type: string
      enum: [ACTIVE, FAILED, LINK_FAILED, LINK_PAUSED, PAUSED, PENDING_MIRROR, PENDING_RESTORE, PENDING_SETUP_FOR_RESTORE, PENDING_STOPPED, PENDING_SYNCHRONIZE, SOURCE_UNAVAILABLE, STOPPED]
    Verification:
      type: object
      additionalProperties: false
      description: hawser only. While the verification runs, finished is null. Then signed_report is a JWS
      required: [kind, metadata, link_name, mirror_topic_name, source_topic_name, started, finished, verdict, partitions, signed_report]
      properties:
        kind: {type: string, enum: [KafkaMirrorVerification]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        link_name: {type: string}
        mirror_topic_name: {type: string}
        source_topic_name: {type: string}
        started: {type: string, format: date-time}
        finished: {type: string, format: date-time, nullable: true}
        verdict: {$ref: '#/components/schemas/Verdict'}
        partitions: {type: array, items: {$ref: '#/components/schemas/VerificationPartition'}}
        signed_report: {type: string}
        standby_cluster_id: {type: string, description: 'Set if the source was compared with this Kafka, and not with the mirror topic'}
    Token:
      type: object
      required: [token, kafka_client_id]
      properties:
        token: {type: string}
        kafka_client_id: {type: string, description: A secret client.id with which a client can use closed topics on a Kafka listener without logins}
    ReportKey:
      type: object
      additionalProperties: false
      description: hawser only
      required: [kind, metadata, key_id, algorithm, public_key]
      properties:
        kind: {type: string, enum: [KafkaReportKey]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        key_id: {type: string}
        algorithm: {type: string, enum: [Ed25519]}
        public_key: {type: string}
    Verdict:
      type: string
      enum: [IDENTICAL, EQUIVALENT, INCOMPLETE, DIFFERENT]
    VerificationPartition:
      type: object
      additionalProperties: false
      required: [partition_id, from_offset, to_offset, at_offset, verdict, identical_batches, identical_bytes, sha256, records_compared, records_explained, differences, first_differences, error_message]
      properties:
        partition_id: {type: integer, format: int32}
        from_offset: {type: integer, format: int64}
        to_offset: {type: integer, format: int64}
        at_offset: {type: integer, format: int64}
        verdict: {$ref: '#/components/schemas/Verdict'}
        identical_batches: {type: integer, format: int64}
        identical_bytes: {type: integer, format: int64}
        sha256: {type: string}
        records_compared: {type: integer, format: int64}
        records_explained: {type: integer, format: int64}
        mirror_start_offset: {type: integer, format: int64, description: 'First offset of the mirror topic. Records below from_offset were not compared, because the source has deleted them'}
        differences: {type: integer, format: int64}
        uncompared: {type: array, items: {$ref: '#/components/schemas/VerificationRange'}, description: 'Offsets that only one side has. The verdict says nothing about them'}
        first_differences: {type: array, items: {$ref: '#/components/schemas/VerificationDifference'}}
        error_message: {type: string}
        quota: {type: string, description: 'Names a quota of the other cluster, while it slows the comparison down'}
    VerificationRange:
      type: object
      additionalProperties: false
      required: [side, from_offset, to_offset]
      properties:
        side: {type: string, enum: [source, mirror]}
        from_offset: {type: integer, format: int64}
        to_offset: {type: integer, format: int64, description: Exclusive}
    VerificationDifference:
      type: object
      additionalProperties: false
      required: [offset, why]
      properties:
        offset: {type: integer, format: int64}
        why: {type: string}
    Event:
      type: object
      additionalProperties: false
      required: [sequence, time_ms, name, level, text]
      properties:
        sequence: {type: integer, format: int64}
        time_ms: {type: integer, format: int64}
        name: {type: string}
        level: {type: string, enum: [INFO, WARN]}
        text: {type: string}
        link_name: {type: string}
        topic_name: {type: string}
        partition_id: {type: integer, format: int32}
        broker_id: {type: integer, format: int32, description: The broker that has reported the event. Only in a cluster of several brokers}
    LostRecords:
      type: object
      required: [topic_name, partition_id, first_offset, last_offset]
      properties:
        topic_name: {type: string}
        partition_id: {type: integer, format: int32}
        first_offset: {type: integer, format: int64}
        last_offset: {type: integer, format: int64, nullable: true, description: Null if the partition is offline and its end is unknown}
    RestoreStatus:
      type: object
      required: [waiting, expiring, keep_until_ms]
      properties:
        waiting: {type: array, items: {$ref: '#/components/schemas/RestoreItem'}}
        expiring: {type: array, items: {$ref: '#/components/schemas/RestoreItem'}}
        keep_until_ms: {type: integer, format: int64, description: 0 if nothing is kept}
    ConfirmedRestore:
      type: object
      required: [continued, discarded]
      properties:
        continued: {type: array, items: {$ref: '#/components/schemas/RestoreItem'}}
        discarded: {type: array, items: {$ref: '#/components/schemas/RestoreItem'}}
    RestoreItem:
      type: object
      required: [kind, message]
      properties:
        kind: {type: string}
        link_name: {type: string}
        topics: {type: array, items: {type: string}}
        message: {type: string}
    DeletedTopic:
      type: object
      required: [topic_name, topic_id, partitions_count, deleted_ms, kept_until_ms]
      properties:
        topic_name: {type: string}
        topic_id: {type: string}
        partitions_count: {type: integer, format: int32}
        deleted_ms: {type: integer, format: int64}
        kept_until_ms: {type: integer, format: int64}
    Scrub:
      type: object
      required: [kind, metadata, brokers, damaged]
      properties:
        kind: {type: string}
        metadata: {$ref: '#/components/schemas/Metadata'}
        brokers:
          type: array
          items:
            type: object
            required: [broker_id, state, requested, bytes, checked_bytes, objects_without_checksums, repaired_objects]
            properties:
              broker_id: {type: integer, format: int32}
              state: {type: string, enum: [NONE, RUNNING, DONE, FAILED, UNKNOWN], description: 'UNKNOWN: the broker does not answer, and its numbers mean nothing'}
              requested: {type: boolean, description: False for a scrub in the background}
              bytes: {type: integer, format: int64}
              checked_bytes: {type: integer, format: int64}
              objects_without_checksums: {type: integer, description: 'Objects of earlier versions, of which only the size is checked'}
              repaired_objects: {type: integer, format: int64, description: Since the broker started}
              error: {type: string}
        damaged:
          type: array
          items:
            type: object
            required: [key, problem, lost]
            properties:
              key: {type: string, description: Below the prefix and the cluster ID}
              problem: {type: string}
              lost: {type: array, items: {$ref: '#/components/schemas/LostRecords'}}
    EventList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [HawserEventList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Event'}}
    TrendList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data, start_time_ms, interval_ms]
      properties:
        kind: {type: string, enum: [HawserTrendList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        start_time_ms: {type: integer, format: int64, description: Unix ms}
        interval_ms: {type: integer, format: int64, description: 'The first value of each list is of the interval from start_time_ms, the second one of the next interval'}
        data: {type: array, items: {$ref: '#/components/schemas/Trend'}}
    Trend:
      type: object
      additionalProperties: false
      description: Each list has the same length. A null is an unknown value. A list without a known value is absent
      required: [kind, subject]
      properties:
        kind: {type: string, enum: [HawserTrend]}
        subject: {type: string, enum: [BROKER, MIRROR_TOPICS, CONSUMER_GROUPS, LINK, MIRROR_TOPIC, CONSUMER_GROUP]}
        link_name: {type: string}
        mirror_topic_name: {type: string}
        consumer_group_id: {type: string}
        lag: {$ref: '#/components/schemas/TrendValues'}
        rpo_ms: {$ref: '#/components/schemas/TrendValues'}
        mirrored_bytes_per_second: {$ref: '#/components/schemas/TrendValues'}
        produced_bytes_per_second: {$ref: '#/components/schemas/TrendValues'}
        fetched_bytes_per_second: {$ref: '#/components/schemas/TrendValues'}
    TrendValues:
      type: array
      description: Lag and RPO are the highest of each interval, rates are means
      items: {type: integer, format: int64, nullable: true}
    MirrorLag:
      type: object
      additionalProperties: false
      description: partition_state and the fields after it are hawser only
      required: [partition, lag, last_source_fetch_offset]
      properties:
        partition: {type: integer, format: int32}
        lag: {type: integer, format: int64, description: 'Lag in records, or -1 if the end offset of the source is unknown. For a STOPPED mirror topic: the lag when it stopped'}
        forwarded_not_mirrored: {type: integer, format: int64, description: 'Records of the lag that the running leader has forwarded and acknowledged, at most'}
        lag_at_least: {type: integer, format: int64, description: 'Minimum lag in records if the lag is unknown, from the last known end offset of the source'}
        rpo_ms: {type: integer, format: int64, description: 'RPO in ms: time since the mirror topic last had all records of the source. For a STOPPED mirror topic: the RPO when it stopped. Absent if unknown'}
        last_source_fetch_offset: {type: integer, format: int64}
        partition_state: {type: string}
        error_message: {type: string}
        records_lost: {type: integer, format: int64}
        source_end_offset: {type: integer, format: int64}
        caught_up_ms: {type: integer, format: int64}
        recopy: {$ref: '#/components/schemas/Recopy'}
    Recopy:
      type: object
      additionalProperties: false
      description: hawser only. Progress of a mirror partition that is copied again because deletions may be missing
      required: [state, copied_offset, end_offset]
      properties:
        state: {type: string, enum: [WAITING, COPYING, DONE]}
        copied_offset: {type: integer, format: int64}
        end_offset: {type: integer, format: int64}
    Mirror:
      type: object
      additionalProperties: false
      description: mirror_topic_error_message is hawser only
      required: [kind, metadata, link_name, mirror_topic_name, source_topic_name, num_partitions, mirror_lags, mirror_status, mirror_topic_error, state_time_ms]
      properties:
        kind: {type: string, enum: [KafkaMirrorData]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        link_name: {type: string}
        mirror_topic_name: {type: string}
        source_topic_name: {type: string}
        num_partitions: {type: integer, format: int32}
        mirror_lags: {type: array, items: {$ref: '#/components/schemas/MirrorLag'}}
        mirror_status: {$ref: '#/components/schemas/MirrorStatus'}
        mirror_topic_error: {$ref: '#/components/schemas/Reason'}
        mirror_topic_error_message: {type: string}
        recovery_window: {$ref: '#/components/schemas/RecoveryWindow'}
        recovered: {$ref: '#/components/schemas/Recovered'}
        live_on: {$ref: '#/components/schemas/ClusterOfLink'}
        copy_on: {$ref: '#/components/schemas/ClusterOfLink'}
        missing: {$ref: '#/components/schemas/Missing'}
        selected_by_filters: {type: boolean, description: 'hawser only. The filters of the link select the source topic, so the link creates the mirror topic again after a deletion'}
        target_is_standby: {type: boolean, description: 'hawser only. The target is the standby of the source, or was until a failover'}
        target_link: {type: string, description: "hawser only. The link that leads to the cluster on which a stopped topic opens. Absent if that is this cluster"}
        target:
          type: object
          description: hawser only. What the target of a move has of the topic. Absent once it has opened there
          additionalProperties: false
          required: [caught_up, lag, rpo_ms, left_ms]
          properties:
            caught_up: {type: boolean}
            lag: {type: integer, format: int64, nullable: true, description: Offsets of the source that the target lacks. Null if unknown}
            rpo_ms: {type: integer, format: int64, nullable: true, description: How far the target is behind the source. Null if unknown}
            left_ms: {type: integer, format: int64, nullable: true, description: The time for the offsets that this cluster has. Null if unknown}
            problem: {$ref: '#/components/schemas/CodedError'}
        stranded_records: {type: integer, format: int64, description: "hawser only. The most records that the source of a STOPPED topic has beyond the offsets where mirroring stopped. Absent if unknown"}
        groups_gone_back: {type: array, items: {type: string}, description: "hawser only. The groups that continued a STOPPED topic where its source had lost records, so they could get some twice. Only those that you may describe"}
        state_time_ms: {type: integer, format: int64}
        mirror_state_transition_errors: {type: array, items: {$ref: '#/components/schemas/CodedError'}}
    MirrorList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaMirrorDataList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Mirror'}}
    SourceTopic:
      type: object
      additionalProperties: false
      required: [kind, metadata, link_name, source_topic_name, mirror_topic_name, partitions_count, is_internal]
      properties:
        kind: {type: string, enum: [HawserSourceTopic]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        link_name: {type: string}
        source_topic_name: {type: string}
        mirror_topic_name: {type: string}
        partitions_count: {type: integer, format: int32}
        is_internal: {type: boolean}
        obstacle: {type: string, description: why no mirror topic can be created}
    SourceTopicList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [HawserSourceTopicList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/SourceTopic'}}
    Truncation:
      type: object
      additionalProperties: false
      required: [partition_id, offset_truncated_to, messages_truncated]
      properties:
        partition_id: {type: integer, format: int32}
        offset_truncated_to: {type: integer, format: int64}
        messages_truncated: {type: integer, format: int64}
        full_copy: {type: boolean, description: 'hawser only. The whole partition is copied again'}
        full_copy_reason: {type: string, description: hawser only}
    GroupOffset:
      type: object
      additionalProperties: false
      description: hawser only. A committed offset that a restore lowers to the records that both clusters have
      required: [group_id, partition_id, offset, lowered_to]
      properties:
        group_id: {type: string}
        partition_id: {type: integer, format: int32}
        offset: {type: integer, format: int64}
        lowered_to: {type: integer, format: int64}
    MissingACL:
      type: object
      additionalProperties: false
      description: 'hawser only. A missing permission: the command needs it on a topic of the source cluster, and the link''s principal does not have it'
      required: [operation, source_topic_name, need]
      properties:
        operation: {type: string, enum: [READ, DESCRIBE_CONFIGS, ALTER]}
        source_topic_name: {type: string}
        need: {type: string}
    AlteredMirror:
      type: object
      additionalProperties: false
      required: [kind, metadata, mirror_topic_name, error_code, error_message, mirror_lags, messages_truncated, partition_level_truncation_data]
      properties:
        kind: {type: string, enum: [AlterMirrorsData]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        mirror_topic_name: {type: string}
        error_code: {type: integer, format: int32, nullable: true}
        error_message: {type: string, nullable: true}
        mirror_lags: {type: array, items: {$ref: '#/components/schemas/MirrorLag'}}
        messages_truncated: {type: integer, format: int64, nullable: true}
        partition_level_truncation_data: {type: array, items: {$ref: '#/components/schemas/Truncation'}}
        open_transactions: {type: array, items: {$ref: '#/components/schemas/OpenTransaction'}}
        group_offsets_lowered: {type: array, items: {$ref: '#/components/schemas/GroupOffset'}}
        missing_acls: {type: array, items: {$ref: '#/components/schemas/MissingACL'}}
        would_wait_for: {type: array, items: {$ref: '#/components/schemas/CodedError'}, description: 'hawser only, for a dry run of promote. Errors that prevent requests to the source. The promotion would wait until they are solved'}
        warnings: {type: array, items: {$ref: '#/components/schemas/CodedError'}, description: 'hawser only, for promote, failover and reverse. Errors that stay when the topic becomes writable'}
        offline_partitions: {type: array, items: {$ref: '#/components/schemas/OfflinePartition'}, description: 'hawser only, for a failover. Offline partitions, which do not become writable'}
        source_error: {allOf: [{$ref: '#/components/schemas/CodedError'}], description: 'hawser only, for a dry run. The error that prevents requests to the source, so the lag is unknown'}
        pledge_withdrawn: {$ref: '#/components/schemas/WithdrawnPledge'}
        recovered: {$ref: '#/components/schemas/Recovered'}
        needs_confirmation: {type: boolean, description: 'hawser only. In the dry run of a restore: this cluster is or may be the live one, so the command needs confirm_truncated'}
        offset_gap: {type: integer, format: int64, description: 'hawser only, for a failover. The offsets that it leaves unused in each partition'}
        gap_ms: {type: integer, format: int64, description: 'hawser only, for a failover to a target. The least time that the markers of that gap take'}
        already_stopped: {type: boolean, description: 'hawser only. The topic is already STOPPED, so promote or failover had nothing to do. The error says only that'}
    OfflinePartition:
      type: object
      additionalProperties: false
      description: hawser only. A partition that is offline
      required: [partition_id, error_message]
      properties:
        partition_id: {type: integer, format: int32}
        error_message: {type: string}
    WithdrawnPledge:
      type: object
      additionalProperties: false
      description: hawser only. A restore on another cluster that uses this STOPPED topic. A forced failover releases the topic from it
      required: [restore_id, cluster_id, topic_name, since_ms, cluster_says, consequence]
      properties:
        restore_id: {type: string}
        cluster_id: {type: string}
        topic_name: {type: string}
        since_ms: {type: integer, format: int64}
        cluster_says: {type: string}
        consequence: {type: string}
    OpenTransaction:
      type: object
      additionalProperties: false
      description: hawser only. An open transaction in the mirror topic. Stopping the mirror topic aborts it
      required: [partition_id, producer_id, first_offset, open_elsewhere]
      properties:
        partition_id: {type: integer, format: int32}
        producer_id: {type: integer, format: int64}
        first_offset: {type: integer, format: int64}
        transactional_id: {type: string, description: 'Set for a transaction of the cluster that has the source topic. The partition and the first offset are then -1'}
        open_elsewhere: {type: boolean, description: 'The transaction also has records in another mirror topic that this command does not stop. It can still be committed there'}
    Outage:
      type: object
      description: Present while topics of the link accept writes on this cluster
      additionalProperties: false
      required: [since_ms, topics_here, topics_on_source, sync_waits]
      properties:
        since_ms: {type: integer, format: int64}
        topics_here: {type: integer}
        topics_on_source: {type: integer}
        sync_waits: {type: boolean, description: ACL sync and auto-mirroring do not follow the source}
    LinkPreview:
      type: object
      additionalProperties: false
      required: [source_topics, secret_configs, warnings]
      properties:
        source_topics: {type: array, items: {$ref: '#/components/schemas/SourceTopic'}, description: Empty without ALTER_CONFIGS on the cluster}
        secret_configs: {type: array, items: {type: string}, description: The configs of the request whose values are never shown}
        warnings: {type: array, items: {type: string}}
        move: {$ref: '#/components/schemas/MovePlan'}
    LinkView:
      type: object
      description: The status for a screen with buttons. Its texts name buttons instead of commands
      additionalProperties: false
      required: [mood, title, summary, here, source, lines, offers]
      properties:
        mood: {type: string, enum: [GOOD, WARN, BUSY, BAD]}
        title: {type: string}
        summary: {type: string}
        here: {$ref: '#/components/schemas/ViewSide'}
        source: {$ref: '#/components/schemas/ViewSide'}
        target: {$ref: '#/components/schemas/ViewSide'}
        direction: {type: string, enum: [SOURCE, HERE], description: The cluster that gets copies of records}
        interrupted: {type: boolean, description: No records flow in that direction at present}
        lines:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [severity, text]
            properties:
              severity: {type: string, enum: [ERROR, WARNING, INFO]}
              code: {type: string}
              text: {type: string}
              actions: {type: array, items: {$ref: '#/components/schemas/Action'}}
        next: {$ref: '#/components/schemas/Action'}
        advice: {type: string, description: What to do if there is no next action}
        offers: {type: array, items: {$ref: '#/components/schemas/Action'}}
    ViewSide:
      type: object
      additionalProperties: false
      required: [takes_writes, role]
      properties:
        takes_writes: {type: boolean, description: 'Producers belong there, for some or all topics'}
        unguarded: {type: boolean, description: 'They do not, but it may accept their writes'}
        down: {type: boolean}
        role: {type: string}
        detail: {type: string}
    Action:
      type: object
      description: A command for a link, in a form that a program can run
      additionalProperties: false
      required: [name, title]
      properties:
        name:
          type: string
          description: >-
            PROTECT, FAILOVER, EMERGENCY_FAILOVER, EMERGENCY_FAILBACK, UNDO_FAILOVER, ACCEPT_CLUSTER, PREPARE, FAILBACK, CANCEL, REPAIR, CHOOSE, FOLLOW, FENCE, UNFENCE, MIRROR_AGAIN,
            PROMOTE, RESUME, ADD_TOPICS, CONFIGURE, ACKNOWLEDGE, DELETE_LINK, CHECK, SHOW_TOPICS or SHOW_SETTINGS. Later versions can add names
        title: {type: string}
        names: {type: array, items: {type: string}, description: 'Topics, or findings for ACKNOWLEDGE. Without any, it is for the whole link'}
        configs: {type: array, items: {$ref: '#/components/schemas/ConfigData'}, description: What CONFIGURE sets. A null value removes a config}
        denied: {type: string, description: The permission that the caller lacks}
    LinkStatus:
      type: object
      additionalProperties: false
      required: [kind, metadata, link_name, state, live, has_standby, summary, causes, topics_here, topics_on_source, rpo_ms, protects, has_admin, switching, has_report]
      properties:
        kind: {type: string, enum: [KafkaLinkStatus]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        link_name: {type: string}
        state: {type: string, enum: [PROTECTED, NOT_PROTECTED, SOURCE_DOWN, SOURCE_DAMAGED, FAILING_OVER, FAILED_OVER, PREPARED, RETURNING, SPLIT, MIGRATING, MIGRATED, SHARING], description: The last three need an explicit purpose}
        purpose: {type: string, enum: [standby, migration, sharing], description: 'The config link.purpose, or standby for a protecting link without it'}
        healthy: {type: boolean, description: The link does what it is for}
        headline: {type: string, description: 'What people see in place of the state: the same, or MIRRORING for a link without a purpose'}
        not_a_standby: {type: boolean, description: The link is not judged by whether it has a standby}
        details: {type: array, items: {type: string}, description: Sentences that follow the summary. They are no problems}
        steps:
          type: array
          description: The way that the status leads through for this purpose
          items:
            type: object
            additionalProperties: false
            required: [name, title]
            properties:
              name: {type: string}
              title: {type: string}
              current: {type: boolean}
        migration:
          type: object
          description: Each list of names has at most 200
          additionalProperties: false
          required: [topics, topics_moved, can_move, groups_on_source, written_on_source, not_mirrored]
          properties:
            topics: {type: integer, description: Also those that only the source has}
            topics_moved: {type: integer}
            can_move: {type: array, items: {type: string}, description: Mirror topics that no group and no producer is known to use on the source}
            groups_on_source: {type: array, items: {type: string}}
            written_on_source: {type: array, items: {type: string}, description: Topics that have got records there within promote.quiet.ms}
            not_mirrored: {type: array, items: {type: string}}
            offsets_arrived: {type: array, items: {type: string}, description: Groups without members on the source whose offsets on mirror topics are synced}
            offsets_arriving: {type: array, items: {type: string}, description: Such groups whose offsets are not synced yet}
            groups_on_target: {type: array, items: {type: string}, description: Groups that run or have committed on the target of the link}
            incomplete: {type: array, items: {type: string}, description: Topics that have not opened on the target of the link}
            topic_rows: {type: array, items: {$ref: '#/components/schemas/TopicRow'}}
            group_rows: {type: array, items: {$ref: '#/components/schemas/GroupRow'}}
        flow:
          type: object
          description: What the mirror topics of the link get
          additionalProperties: false
          required: [bytes_per_second, lag, topics_failing]
          properties:
            bytes_per_second: {type: integer, format: int64, nullable: true, description: Null if no new records were measured}
            lag: {type: integer, format: int64, nullable: true, description: In records. Null if unknown}
            topics_failing: {type: integer}
            target:
              type: object
              description: How far the target of the link is behind the source, in the topics that have not moved
              additionalProperties: false
              required: [lag, rpo_ms, topics_failing]
              properties:
                lag: {type: integer, format: int64, nullable: true, description: In offsets. Null if unknown}
                missing: {$ref: '#/components/schemas/Missing'}
                first_copy_offsets: {type: integer, format: int64, description: Changes while first copies advance. Set only while they are why rpo_ms is null}
                rpo_ms: {type: integer, format: int64, nullable: true}
                topics_failing: {type: integer}
                bytes_copied: {type: integer, format: int64, nullable: true, description: What the target has of these topics}
                bytes: {type: integer, format: int64, nullable: true, description: Their size}
                bytes_per_second: {type: integer, format: int64, nullable: true, description: The rate of the copy in the last 20 s}
                left_ms: {type: integer, format: int64, nullable: true, description: The time until the target has caught up}
        view: {$ref: '#/components/schemas/LinkView'}
        live: {type: string, enum: [SOURCE, HERE, TARGET, BOTH], description: 'For a move, HERE means that the topics have left the source. With a Kafka as the standby, SOURCE and TARGET are the Kafkas as they were typed, also in live_on and live_from'}
        live_on: {type: string, enum: [SOURCE, HERE, TARGET, NOWHERE, SEVERAL], description: The live cluster of a link with a target}
        standby:
          type: object
          description: Present if the target of the link is the standby of its source, or was until a failover
          additionalProperties: false
          properties:
            behind:
              type: array
              description: The topics with which it is more than 10 s behind, or of which it is known to lack records
              items: {$ref: '#/components/schemas/TopicRow'}
            sample:
              type: object
              description: The old records that hawser has compared on both Kafkas at random, since the last switch or restart
              additionalProperties: false
              required: [at_ms, records]
              properties:
                at_ms: {type: integer, format: int64, description: The time of the last sample}
                records: {type: integer, format: int64}
                topic: {type: string, description: Present while a difference lasts}
                difference: {type: string}
        clusters: {$ref: '#/components/schemas/LinkClusters'}
        has_standby: {type: boolean, description: The live cluster has a usable standby}
        chores:
          type: array
          description: Set if the link is not protected only because single topics or users are not ready. It has up to 20 of them
          items:
            type: object
            additionalProperties: false
            required: [code, subject]
            properties:
              code: {type: string}
              subject: {type: string, description: A topic or a principal}
        summary: {type: string}
        causes:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [code, severity, message]
            properties:
              code: {type: string}
              severity: {type: string, enum: [ERROR, WARNING]}
              message: {type: string}
              commands: {type: array, items: {type: string}, description: 'Those that the message quotes, for the layout. Only the message says whether to run one'}
        next_action: {type: string, enum: [PROTECT, FAILOVER, PREPARE, FAILBACK, REPAIR, OTHER]}
        next_command: {type: string}
        topics_here: {type: integer}
        topics_on_source: {type: integer}
        rpo_ms: {type: integer, format: int64, nullable: true}
        protects: {type: boolean, description: The link has the configs of a standby for its whole source}
        has_admin: {type: boolean, description: It has stored credentials for the fence and the failback}
        switching: {type: boolean, description: A failover or failback goes on by itself}
        progress:
          type: object
          additionalProperties: false
          required: [step, topics, topics_done, lag, left_ms]
          properties:
            step: {type: string}
            topics: {type: integer}
            topics_done: {type: integer}
            lag: {type: integer, format: int64, nullable: true}
            left_ms: {type: integer, format: int64, nullable: true}
        backlog:
          type: object
          description: An estimate of what the mirror topics that are behind still have to copy
          additionalProperties: false
          required: [bytes, bytes_per_second, left_ms]
          properties:
            bytes: {type: integer, format: int64}
            bytes_per_second: {type: integer, format: int64}
            left_ms: {type: integer, format: int64, nullable: true, description: Null unless the copy is faster than the producers}
        failover_ms: {type: integer, format: int64}
        live_topics:
          type: object
          description: Between two hawser clusters that reach each other, the topics by the cluster that took them over last
          additionalProperties: false
          properties:
            here: {type: array, items: {type: string}}
            there: {type: array, items: {type: string}}
            both: {type: array, items: {type: string}, description: They were forced open on both}
            unknown: {type: array, items: {type: string}}
        failover_mode: {type: string, enum: [PLANNED, EMERGENCY]}
        has_report: {type: boolean}
        live_from: {type: string, description: Changes with each step of a switch. A file needs it to move the link.}
        applications: {$ref: '#/components/schemas/Applications'}
    Applications:
      type: object
      description: Where the applications of a link are, during an outage and for 15 minutes after it.
      additionalProperties: false
      required: [arrived, left_behind, refused, missing, source_known, data]
      properties:
        arrived: {type: integer}
        left_behind: {type: integer}
        refused: {type: integer}
        missing: {type: integer}
        source_known: {type: boolean, description: False if the source has not listed its groups.}
        incomplete: {type: boolean, description: A broker has not answered or has seen too many clients.}
        data:
          type: array
          maxItems: 200
          items:
            type: object
            additionalProperties: false
            required: [kind, name, place]
            properties:
              kind: {type: string, enum: [GROUP, PRODUCER, CLIENT, TOPIC_PRODUCERS]}
              name: {type: string}
              place: {type: string, enum: [REFUSED, LEFT_BEHIND, MISSING, ARRIVED]}
              detail: {type: string}
    AdminConfigs:
      type: array
      items: {$ref: '#/components/schemas/ConfigData'}
      description: Credentials that may change ACLs and write to the source. They are stored encrypted
    ProtectRequest:
      type: object
      additionalProperties: false
      properties:
        only_admin: {type: boolean, description: Leave the configs of the link as they are}
        broker_configs: {type: boolean, description: 'Take over the limits and defaults of the source''s brokers, also with only_admin'}
        keep: {type: array, items: {type: string}, description: Configs that stay as they are}
        admin_configs: {$ref: '#/components/schemas/AdminConfigs'}
        remove_admin: {type: boolean}
    Protection:
      type: object
      additionalProperties: false
      required: [configs, set, not_set, warnings]
      properties:
        configs: {type: array, items: {$ref: '#/components/schemas/ConfigData'}}
        set: {type: array, items: {type: string}}
        not_set: {type: array, items: {type: string}}
        warnings: {type: array, items: {type: string}}
    FailoverRequest:
      type: object
      additionalProperties: false
      properties:
        mode: {type: string, enum: [PLANNED, EMERGENCY], description: 'Without it, the failover is planned if the source answers. Send the mode of the plan that was agreed to'}
        max_rpo_ms: {type: integer, format: int64, minimum: 0}
        keep_torn: {type: boolean}
        no_fence: {type: boolean}
        keep_tails: {type: boolean, description: 'With a Kafka as the standby: copy no topic again of which it has kept records from before an emergency'}
        admin_configs: {$ref: '#/components/schemas/AdminConfigs'}
        leave: {type: array, items: {type: string}, description: 'Topics that stay mirror topics, and are not fenced'}
        max_pause_ms: {type: integer, format: int64, minimum: 0, maximum: 86400000, description: Limits the time in which no cluster accepts writes. 0 is the default}
        as_of_ms: {type: integer, format: int64, minimum: 0, description: Returns all topics and groups to this time. That is an emergency failover}
        source_principal: {type: string, description: 'The name of the user of the link on the source, if hawser cannot derive it'}
        confirmed: {$ref: '#/components/schemas/Risks'}
        confirmed_mode: {type: string, enum: [PLANNED, EMERGENCY], description: 'The mode of the plan that was agreed to. A plan with another one is refused with PLAN_CHANGED'}
    FailbackRequest:
      type: object
      additionalProperties: false
      properties:
        false_alarm: {type: boolean, description: 'Undo an emergency failover that no client has followed, and leave the source as it is. With a Kafka as the standby, it undoes the last emergency switch in either direction'}
        prepare: {type: boolean, description: 'Copy and keep copying, but do not switch'}
        recreate: {type: array, items: {type: string}}
        translate_offsets: {type: array, items: {type: string}}
        delete: {type: array, items: {type: string}, description: 'Topics that were deleted here, to delete on the source'}
        leave: {type: array, items: {type: string}}
        passwords_set: {type: boolean}
        new_sink_uids: {type: boolean, description: 'Accepts the obstacle FLINK_TRANSACTIONS'}
        new_cluster_id: {type: string, description: 'Accept a rebuilt Kafka with this ID. With a Kafka as the standby, it becomes the standby, and nothing switches'}
        mode: {type: string, enum: [PLANNED, EMERGENCY], description: 'Only with a Kafka as the standby, as are the next four. They mean the same as for a failover'}
        confirmed_mode: {type: string, enum: [PLANNED, EMERGENCY]}
        max_rpo_ms: {type: integer, format: int64}
        max_pause_ms: {type: integer, format: int64}
        no_fence: {type: boolean}
        keep_tails: {type: boolean, description: 'With a Kafka as the standby: copy no topic again of which it has kept records from before an emergency'}
        no_lock: {type: boolean}
        accept_difference: {type: boolean}
        admin_configs: {$ref: '#/components/schemas/AdminConfigs'}
        source_principal: {type: string, description: 'The name of the credentials on the source, if hawser cannot derive it'}
        confirmed: {$ref: '#/components/schemas/Risks'}
    Risks:
      type: array
      description: What a plan can lose or destroy. Send the risks of a dry run as 'confirmed', and the broker refuses a plan that has more
      items:
        type: object
        additionalProperties: false
        required: [code]
        properties:
          code: {type: string}
          names: {type: array, items: {type: string}, description: 'Without names, it applies to all topics'}
    FollowRequest:
      type: object
      properties:
        topics: {type: array, minItems: 1, items: {type: string}, description: They also skip their recovery window}
        offsets: {type: boolean, description: The group offsets that the source has lost}
        acls: {type: boolean, description: The ACLs that the source has removed}
        all: {type: boolean, description: Everything that the link keeps}
        plan_id: {type: string, description: 'The id of a dry run. The command fails if the damage has changed since. A request that names nothing needs it, and gives up all that its plan lists'}
    FollowPlan:
      type: object
      additionalProperties: false
      required: [id, lines, topics]
      properties:
        id: {type: string}
        lines: {type: array, items: {$ref: '#/components/schemas/PlanLine'}}
        topics: {type: array, items: {type: string}}
    PlanLine:
      type: object
      additionalProperties: false
      required: [verb, text]
      properties:
        verb: {type: string}
        text: {type: string}
        view_text: {type: string, description: 'Replaces both on a screen with buttons, if they quote a command'}
    SwitchPlan:
      type: object
      additionalProperties: false
      required: [done, summary, lines, warnings, obstacles]
      properties:
        mode: {type: string, enum: [PLANNED, EMERGENCY, FALSE_ALARM, FROM_TARGET]}
        done: {type: boolean, description: The link is where the command would take it}
        summary: {type: string}
        lines: {type: array, items: {$ref: '#/components/schemas/PlanLine'}}
        warnings: {type: array, items: {type: string}}
        risks: {$ref: '#/components/schemas/Risks'}
        parts:
          type: object
          description: The summary, lines and warnings in the order in which an operator needs them. Absent if the command has nothing to do
          additionalProperties: false
          required: [summary, clusters, losses, duties, steps, steps_summary, changes_source, warnings]
          properties:
            title: {type: string}
            summary: {type: string}
            clusters: {$ref: '#/components/schemas/LinkClusters'}
            losses: {type: array, items: {$ref: '#/components/schemas/PlanLine'}, description: What can be lost. A whole sentence has no verb}
            duties: {type: array, items: {$ref: '#/components/schemas/PlanLine'}, description: 'What the operator must do, in order'}
            steps: {type: array, items: {$ref: '#/components/schemas/PlanLine'}, description: What hawser does}
            duties_before: {type: integer, description: How many of the duties come before the plan is confirmed}
            steps_summary: {type: string}
            changes_source: {type: boolean}
            warnings: {type: array, items: {type: string}}
        obstacles:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [code, message]
            properties:
              code: {type: string, description: 'An option of the request removes NEEDS_METHOD, NEEDS_PASSWORDS, NEEDS_CLUSTER_ID, NEEDS_CREDENTIALS and FALSE_ALARM'}
              message: {type: string}
              names: {type: array, items: {type: string}}
              remedies: {type: array, items: {type: string}}
              passing: {type: boolean, description: It usually ends by itself}
              view_text: {type: string, description: 'Replaces the message on a screen with buttons, if it quotes a command'}
              actions: {type: array, items: {$ref: '#/components/schemas/Action'}}
        next_command: {type: string}
        offset_gap: {type: integer, format: int64, description: The most offsets that a failover to a target leaves unused in a partition}
        needs_choice: {type: boolean, description: A person must decide whether the options of next_command are right}
        prepares: {type: boolean, description: The command only makes its destination the standby. Repeat it afterwards to switch}
        topics: {type: array, items: {$ref: '#/components/schemas/PushOutcome'}}
        acls: {type: array, items: {$ref: '#/components/schemas/PlanLine'}}
    SignedOutageReport:
      type: object
      additionalProperties: false
      required: [signed_report]
      properties:
        signed_report: {type: string, description: A JSON Web Signature in compact form}
    ResumedSync:
      type: object
      additionalProperties: false
      required: [created_acls, deleted_acls]
      properties:
        created_acls: {type: array, items: {type: string}}
        deleted_acls: {type: array, items: {type: string}}
    FenceRequest:
      type: object
      additionalProperties: false
      properties:
        topic_names: {type: array, items: {type: string}, description: 'Without it, all topics that the command can be used for'}
        configs: {type: array, items: {$ref: '#/components/schemas/ConfigData'}, description: Credentials that replace those of the link. They are stored encrypted until the fence is lifted}
        principal: {type: string, description: 'Name of the link''s user on the source, for topics without ACLs'}
    Fence:
      type: object
      additionalProperties: false
      required: [source_topic_name, state, locked_out, acls]
      properties:
        topic_name: {type: string, description: Absent if the topic was deleted on this cluster}
        source_topic_name: {type: string}
        state: {type: string, enum: [PENDING, FENCED, LIFTING]}
        locked_out: {type: array, items: {type: string}, description: Principals. Super users can still write}
        acls: {type: array, items: {type: string}}
        waiting_for: {$ref: '#/components/schemas/CodedError'}
        warnings: {type: array, items: {type: string}}
    FootprintItem:
      type: object
      additionalProperties: false
      required: [type, description, reason, until, removal_command]
      properties:
        type: {type: string, enum: [FENCE, LOCK, PATTERN, LEFTOVER, CONFIG, UNDO]}
        source_topic_name: {type: string}
        description: {type: string}
        reason: {type: string}
        until: {type: string}
        removal_command: {type: string, description: 'For Kafka''s tools, if hawser cannot remove it'}
    FootprintItemList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [FootprintItemDataList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/FootprintItem'}}
    FenceList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [FenceDataList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Fence'}}
    PushRequest:
      type: object
      additionalProperties: false
      properties:
        topic_names: {type: array, items: {type: string}}
        topic_name_pattern: {type: string, description: A regular expression that matches full names. Use it instead of topic_names}
        method: {type: string, enum: [TRANSLATE_OFFSETS, RECREATE, DISCARD_WRITES], description: 'Without it, the records keep their offsets. RECREATE deletes the topic on the source. A push accepts only TRANSLATE_OFFSETS'}
        prepare: {type: boolean, description: A failback keeps copying while the topic accepts writes. The same request without it finishes the failback}
        accept_difference: {type: boolean, description: 'Fail back although that undoes a recovery, tears a transaction that only the source has, or adds partitions with DISCARD_WRITES'}
        live_wins: {type: boolean, description: 'In compacted topics, give the keys of unmirrored records the values of this cluster'}
        no_lock: {type: boolean, description: Do not keep other writers out with ACLs}
        configs: {type: array, items: {$ref: '#/components/schemas/ConfigData'}, description: Credentials that replace those of the link. They are stored encrypted until the work has ended}
        principal: {type: string, description: 'Name of the credentials on the other cluster, such as User:admin'}
        replication_factor: {type: integer, format: int32, minimum: 0, maximum: 32767, description: Of a topic that is created on the other cluster}
    PushMethod: {type: string, enum: [SAME_OFFSETS, TRANSLATE_OFFSETS, RECREATE, DISCARD_WRITES, MIRROR_AGAIN]}
    PushOutcome:
      description: The error_code 202 means that a move still compares the topics that it is to continue. Nothing has changed. Repeat the request
      type: object
      additionalProperties: false
      required: [topic_name]
      properties:
        topic_name: {type: string}
        error_code: {type: integer, format: int32}
        error_message: {type: string}
        method: {$ref: '#/components/schemas/PushMethod'}
        changes: {type: array, items: {type: string}, description: What the command changes on the other cluster}
        missing_permissions:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [operation, resource_type, resource_name]
            properties:
              operation: {type: string}
              resource_type: {type: string}
              resource_name: {type: string}
        offsets_to_fill: {type: integer, format: int64, description: Offsets that must be used up before the first record}
        fill_ms: {type: integer, format: int64, description: Estimated CPU time of the other cluster for that}
        warnings: {type: array, items: {type: string}}
    PushOutcomeList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [PushOutcomeDataList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/PushOutcome'}}
    Push:
      type: object
      additionalProperties: false
      required: [kind, metadata, link_name, topic_name, target_topic_name, type, state, state_time_ms, start_time_ms, method, finishing, keeps_up, locked, lag, partitions]
      properties:
        kind: {type: string, enum: [PushData]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        link_name: {type: string}
        topic_name: {type: string}
        target_topic_name: {type: string}
        type: {type: string, enum: [PUSH, FAILBACK]}
        state: {type: string, enum: [LOCKING, CHECKING, SAVING, DELETING, PREPARING, COPYING, DRAINING, HANDING_OVER, OPENING, FETCHING, REPLACING, COMPLETE, CANCELING, CANCELED, FAILED]}
        state_time_ms: {type: integer, format: int64}
        start_time_ms: {type: integer, format: int64}
        method: {$ref: '#/components/schemas/PushMethod'}
        finishing: {type: boolean, description: It ends when it has caught up}
        keeps_up: {type: boolean, description: It is copying and lacks at most the records of the last moment. Under load the lag is never 0}
        locked: {type: boolean, description: Its ACLs keep other writers out}
        lag: {type: integer, format: int64, description: 'Offsets that are not pushed yet, or -1 if that is unknown'}
        fill:
          type: object
          description: Present while it uses up the offsets before the first records
          additionalProperties: false
          required: [offsets_filled, offsets_to_fill]
          properties:
            offsets_filled: {type: integer, format: int64}
            offsets_to_fill: {type: integer, format: int64, description: Includes the offsets that are filled}
            time_left_ms: {type: integer, format: int64, description: Follows from the measured rate. Absent before there is one and while the push waits}
        partitions:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [partition_id, lag, not_compared, compared_offset, target_offset]
            properties:
              partition_id: {type: integer, format: int32}
              lag: {type: integer, format: int64}
              not_compared: {type: integer, format: int64}
              compared_offset: {type: integer, format: int64, description: The records below it are known to be on the other cluster}
              target_offset: {type: integer, format: int64, description: Where those records end there}
        waiting_for: {$ref: '#/components/schemas/CodedError'}
        error: {$ref: '#/components/schemas/CodedError'}
        quarantine_topic_name: {type: string}
        warnings: {type: array, items: {type: string}}
    PushList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [PushDataList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Push'}}
    AlteredMirrorList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaAlterMirrorsDataList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/AlteredMirror'}}
    Topic:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, topic_name, is_internal, replication_factor, partitions_count, partitions, configs, partition_reassignments, authorized_operations]
      properties:
        kind: {type: string, enum: [KafkaTopic]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        topic_name: {type: string}
        is_internal: {type: boolean}
        replication_factor: {type: integer, format: int32}
        partitions_count: {type: integer, format: int32}
        partitions: {$ref: '#/components/schemas/Related'}
        configs: {$ref: '#/components/schemas/Related'}
        partition_reassignments: {$ref: '#/components/schemas/Related'}
        authorized_operations: {type: array, items: {type: string}}
        is_quarantine: {type: boolean, description: It keeps records that a link has set aside}
        size_bytes: {type: integer, format: int64, description: 'With size_of, if the size is known'}
    TopicList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaTopicList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Topic'}}
    ConfigSynonym:
      type: object
      additionalProperties: false
      required: [name, value, source]
      properties:
        name: {type: string}
        value: {type: string, nullable: true}
        source: {$ref: '#/components/schemas/TopicConfigSource'}
    TopicConfigSource: {type: string, enum: [DYNAMIC_TOPIC_CONFIG, DYNAMIC_BROKER_CONFIG, DYNAMIC_DEFAULT_BROKER_CONFIG, STATIC_BROKER_CONFIG, DEFAULT_CONFIG]}
    TopicConfig:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, topic_name, name, value, is_default, is_read_only, is_sensitive, source, synonyms]
      properties:
        kind: {type: string, enum: [KafkaTopicConfig]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        topic_name: {type: string}
        name: {type: string}
        value: {type: string, nullable: true}
        is_default: {type: boolean}
        is_read_only: {type: boolean}
        is_sensitive: {type: boolean}
        source: {$ref: '#/components/schemas/TopicConfigSource'}
        synonyms: {type: array, items: {$ref: '#/components/schemas/ConfigSynonym'}}
    TopicConfigList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaTopicConfigList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/TopicConfig'}}
    Partition:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, topic_name, partition_id, leader, replicas, reassignment]
      properties:
        kind: {type: string, enum: [KafkaPartition]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        topic_name: {type: string}
        partition_id: {type: integer, format: int32}
        leader: {nullable: true, allOf: [{$ref: '#/components/schemas/Related'}]}
        replicas: {$ref: '#/components/schemas/Related'}
        reassignment: {$ref: '#/components/schemas/Related'}
        start_offset: {type: integer, format: int64, description: 'An addition of hawser, as the next three: the first offset. Missing while the partition is offline, or while its leader does not answer'}
        end_offset: {type: integer, format: int64, description: The high watermark}
        size_bytes: {type: integer, format: int64, description: Size on disk}
        error_message: {type: string, description: Why the offsets and the size are unknown}
    PartitionList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaPartitionList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Partition'}}
    Replica:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, topic_name, partition_id, broker_id, is_leader, is_in_sync, broker]
      properties:
        kind: {type: string, enum: [KafkaReplica]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        topic_name: {type: string}
        partition_id: {type: integer, format: int32}
        broker_id: {type: integer, format: int32}
        is_leader: {type: boolean}
        is_in_sync: {type: boolean}
        broker: {$ref: '#/components/schemas/Related'}
    ReplicaList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaReplicaList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Replica'}}
    GroupState: {type: string, enum: [UNKNOWN, PREPARING_REBALANCE, COMPLETING_REBALANCE, STABLE, DEAD, EMPTY, ASSIGNING, RECONCILING, NOT_READY]}
    Group:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, consumer_group_id, is_simple, partition_assignor, state, type, is_mixed_consumer_group, coordinator, consumers, lag_summary]
      properties:
        kind: {type: string, enum: [KafkaConsumerGroup]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        consumer_group_id: {type: string}
        is_simple: {type: boolean}
        partition_assignor: {type: string}
        state: {$ref: '#/components/schemas/GroupState'}
        type: {type: string, enum: [CLASSIC, CONSUMER, SHARE, STREAMS, UNKNOWN]}
        is_mixed_consumer_group: {type: boolean}
        authorized_operations: {type: array, items: {type: string}}
        coordinator: {$ref: '#/components/schemas/Related'}
        consumers: {$ref: '#/components/schemas/Related'}
        lag_summary: {$ref: '#/components/schemas/Related'}
    GroupList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaConsumerGroupList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Group'}}
    GroupConfig:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, consumer_group_id, name, value, is_default, source]
      properties:
        kind: {type: string, enum: [KafkaGroupConfig]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        consumer_group_id: {type: string}
        name: {type: string}
        value: {type: string, nullable: true}
        is_default: {type: boolean}
        source: {type: string, enum: [DYNAMIC_GROUP_CONFIG, DEFAULT_CONFIG]}
    GroupConfigList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaGroupConfigList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/GroupConfig'}}
    ShareGroup:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, share_group_id, state, coordinator, consumers, consumer_count, partition_count]
      properties:
        kind: {type: string, enum: [KafkaShareGroup]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        share_group_id: {type: string}
        state: {$ref: '#/components/schemas/GroupState'}
        coordinator: {$ref: '#/components/schemas/Related'}
        consumers: {$ref: '#/components/schemas/Related'}
        consumer_count: {type: integer, format: int32}
        partition_count: {type: integer, format: int32}
    ShareGroupList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaShareGroupList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/ShareGroup'}}
    StreamsGroup:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, group_id, state, members, member_count]
      properties:
        kind: {type: string, enum: [KafkaStreamsGroup]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        group_id: {type: string}
        state: {$ref: '#/components/schemas/GroupState'}
        members: {$ref: '#/components/schemas/Related'}
        member_count: {type: integer, format: int32}
    StreamsGroupList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaStreamsGroupList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/StreamsGroup'}}
    ProduceRequest:
      type: object
      properties:
        partition_id: {type: integer, format: int32, nullable: true, description: 'Default: chosen by the key, as in Java clients'}
        headers:
          type: array
          items:
            type: object
            required: [name]
            properties:
              name: {type: string}
              value: {type: string, format: byte, nullable: true}
        key: {$ref: '#/components/schemas/ProduceData'}
        value: {$ref: '#/components/schemas/ProduceData'}
        timestamp: {type: string, format: date-time, nullable: true, description: 'Default: now'}
    ProduceData:
      type: object
      nullable: true
      properties:
        type: {type: string, enum: [BINARY, STRING, JSON]}
        data: {description: 'BINARY: base64. STRING: a string. JSON: any JSON. Null makes the key or the value null.', nullable: true}
    ProduceResponse:
      type: object
      additionalProperties: false
      required: [error_code]
      properties:
        error_code: {type: integer, format: int32, description: '200 if the record is synced to disk'}
        message: {type: string}
        cluster_id: {type: string}
        topic_name: {type: string}
        partition_id: {type: integer, format: int32}
        offset: {type: integer, format: int64}
        timestamp: {type: string, format: date-time}
        key: {$ref: '#/components/schemas/ProduceResponseData'}
        value: {$ref: '#/components/schemas/ProduceResponseData'}
    ProduceResponseData:
      type: object
      additionalProperties: false
      required: [size, type]
      properties:
        size: {type: integer, format: int32}
        type: {type: string}
    LinkErrorCodeList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [HawserLinkErrorCodeList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/LinkErrorCode'}}
    LinkErrorCode:
      type: object
      additionalProperties: false
      required: [error_code, cause, next_step]
      properties:
        error_code: {type: string}
        cause: {type: string}
        next_step: {type: string, description: What to do about the error}
    RecordList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data, next_offset, end_offset]
      properties:
        kind: {type: string, enum: [HawserRecordList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Record'}}
        next_offset: {type: integer, format: int64, description: Where the next request continues}
        end_offset: {type: integer, format: int64, description: 'End of the readable records, exclusive'}
    Record:
      type: object
      additionalProperties: false
      required: [offset, timestamp_ms, headers, key, value]
      properties:
        offset: {type: integer, format: int64}
        timestamp_ms: {type: integer, format: int64, description: Milliseconds since 1970}
        aborted: {type: boolean, description: 'Its transaction was aborted, so consumers with read_committed skip it'}
        headers: {type: array, items: {$ref: '#/components/schemas/RecordHeader'}}
        key: {allOf: [{$ref: '#/components/schemas/RecordData'}], nullable: true}
        value: {allOf: [{$ref: '#/components/schemas/RecordData'}], nullable: true}
    RecordHeader:
      type: object
      additionalProperties: false
      required: [name, value]
      properties:
        name: {type: string}
        value: {allOf: [{$ref: '#/components/schemas/RecordData'}], nullable: true}
    RecordData:
      type: object
      additionalProperties: false
      required: [type, data, size]
      properties:
        type: {type: string, enum: [STRING, BINARY], description: 'BINARY if the bytes are not valid UTF-8. The data is then in base64'}
        data: {type: string, description: At most the first 65536 bytes}
        size: {type: integer, format: int64, description: Size of the complete key or value in bytes}
        decoded:
          type: object
          additionalProperties: false
          description: The data as JSON text, if it or a header has the ID of a schema, and the broker has hawser.schema.registry.url
          required: [schema_id, schema_type, json]
          properties:
            schema_id: {type: integer, description: 0 if the record has a GUID instead}
            schema_guid: {type: string}
            type_name: {type: string, description: Full name of the Avro record or Protobuf message}
            schema_type: {type: string, enum: [AVRO, PROTOBUF, JSON]}
            json: {type: string}
            truncated: {type: boolean, description: json has only the first 65536 bytes}
        decode_error: {type: string, description: Why such data could not be decoded}
    ClusterConfig:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, config_type, name, value, is_default, is_read_only, is_sensitive, source, synonyms]
      properties:
        kind: {type: string, enum: [KafkaClusterConfig]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        config_type: {type: string, enum: [BROKER]}
        name: {type: string}
        value: {type: string, nullable: true}
        is_default: {type: boolean}
        is_read_only: {type: boolean}
        is_sensitive: {type: boolean}
        source: {$ref: '#/components/schemas/TopicConfigSource'}
        synonyms: {type: array, items: {$ref: '#/components/schemas/ConfigSynonym'}}
    ClusterConfigList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaClusterConfigList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/ClusterConfig'}}
    BrokerConfig:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, broker_id, name, value, is_default, is_read_only, is_sensitive, source, synonyms]
      properties:
        kind: {type: string, enum: [KafkaBrokerConfig]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        broker_id: {type: integer, format: int32}
        name: {type: string}
        value: {type: string, nullable: true}
        is_default: {type: boolean}
        is_read_only: {type: boolean}
        is_sensitive: {type: boolean}
        source: {$ref: '#/components/schemas/TopicConfigSource'}
        synonyms: {type: array, items: {$ref: '#/components/schemas/ConfigSynonym'}}
    BrokerConfigList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaBrokerConfigList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/BrokerConfig'}}
    ComparedConfigs:
      type: object
      additionalProperties: false
      required: [differing]
      properties:
        differing: {type: array, items: {type: string}}
    ClientQuota:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, limits]
      properties:
        kind: {type: string, enum: [HawserClientQuota]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        user: {type: string}
        client_id: {type: string}
        ip: {type: string}
        limits: {type: object, additionalProperties: {type: number}}
        synced_by_link: {type: boolean, description: 'A link has copied the quota, and follows its source'}
    ClientQuotaList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [HawserClientQuotaList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/ClientQuota'}}
    AlterClientQuotasRequest:
      type: object
      additionalProperties: false
      required: [data]
      properties:
        validate_only: {type: boolean}
        data:
          type: array
          minItems: 1
          items:
            type: object
            additionalProperties: false
            required: [limits]
            properties:
              user: {type: string, description: "User name, or <default> for all users without their own quota"}
              client_id: {type: string}
              ip: {type: string, description: stands alone}
              limits: {type: object, description: null removes a limit, additionalProperties: {type: number, nullable: true}}
    RepairRequest:
      type: object
      additionalProperties: false
      properties:
        advised: {type: boolean, description: 'Has no effect. A repair always writes only records that no group gets twice, and the others wait for a choice'}
        deliver_unread: {type: array, items: {type: string}, description: 'Topics or regular expressions. Writes the held-back records that some reader lacks, and repairs nothing else'}
        deliver_all: {type: array, items: {type: string}, description: The same for all of their held-back records}
        discard: {type: array, items: {type: string}, description: The same for none of them. An empty list in any of the three changes nothing}
        topics: {type: array, items: {type: string}, description: 'Repair only these, and bring them back if they were deleted'}
        plan_id: {type: string, description: That of a dry run. The request fails if there is more to repair than that has shown}
        admin_configs: {type: array, items: {$ref: '#/components/schemas/ConfigData'}, description: Credentials that replace the stored ones}
    Repair:
      type: object
      additionalProperties: false
      required: [lines, warnings, errors, topics, written, held, derived]
      properties:
        plan_id: {type: string}
        lines: {type: array, items: {$ref: '#/components/schemas/PlanLine'}}
        warnings: {type: array, items: {type: string}}
        errors: {type: array, items: {type: string}, description: 'What was not repaired, and why'}
        topics: {type: array, items: {type: string}}
        written: {type: integer, format: int64}
        held: {type: integer, format: int64}
        derived: {type: integer, format: int64, description: Records that applications write again from their input}
        more: {type: boolean, description: The request has used up its time. Send it again to continue}
        kept: {type: integer, format: int64, description: 'Records that every group has read, and that the topic of the source keeps'}
        quarantine_topic_names: {type: array, items: {type: string}, description: Have the held-back records that the request chooses for}
        choices:
          type: array
          description: The topics whose held-back records wait for their owner
          items:
            type: object
            additionalProperties: false
            required: [topic_name, records, unread]
            properties:
              topic_name: {type: string}
              quarantine_topic_names: {type: array, items: {type: string}}
              records: {type: integer, format: int64}
              unread: {type: integer, format: int64, description: Those that some reader may lack}
              lack: {type: object, additionalProperties: {type: integer, format: int64}, description: The records that each group has not committed}
              twice: {type: object, additionalProperties: {type: integer, format: int64}, description: Those that it would get twice if all are delivered}
              twice_if_unread: {type: object, additionalProperties: {type: integer, format: int64}, description: The same if only the unread ones are delivered}
              at_old_offsets: {type: object, additionalProperties: {type: integer, format: int64}, description: Those that an idle group gets at their old offsets after the failback}
              maybe_twice: {type: object, additionalProperties: {type: integer, format: int64}, description: Those for which hawser cannot tell}
              unknown_readers: {type: boolean, description: There may be readers whose positions are unknown}
              source_replaced: {type: boolean, description: "A failback would replace the topic on the source of the move, so records that are not delivered are then on neither Kafka"}
              older_keys: {type: integer, format: int64, description: Keys that would get an older value. Absent if unknown}
    ReplayRequest:
      type: object
      additionalProperties: false
      properties:
        link_name: {type: string, description: 'Without topic_names, all topics of this link'}
        topic_names: {type: array, items: {type: string}, description: 'STOPPED topics, topics that have failed back, or quarantine topics'}
        overwrite_keys: {type: boolean, description: 'Also replay into compacted topics, where the records replace newer values'}
        configs: {type: array, items: {$ref: '#/components/schemas/ConfigData'}, description: Credentials that may write to a live source}
        limit: {type: integer, description: 'How many records validate_only lists, at most 100000'}
    ReplayList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [HawserReplayList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [topic_name, live_on_source, records, partitions]
            properties:
              topic_name: {type: string}
              quarantine_topic_name: {type: string, description: Has the records. Absent if the source has them}
              live_on_source: {type: boolean}
              live_on_target: {type: boolean, description: The live topic is on the target of the link}
              records: {type: integer, format: int64}
              more: {type: boolean, description: The request has used up its time}
              held_records: {type: integer, format: int64, description: Wait for their owner's choice}
              error_message: {type: string}
              warnings: {type: array, items: {type: string}}
              partitions:
                type: array
                items:
                  type: object
                  additionalProperties: false
                  required: [partition_id, from_offset, to_offset, records]
                  properties:
                    partition_id: {type: integer, format: int32}
                    from_offset: {type: integer, format: int64}
                    to_offset: {type: integer, format: int64, description: Exclusive}
                    records: {type: integer, format: int64}
                    listed: {type: array, items: {$ref: '#/components/schemas/Record'}}
    ImportUsersRequest:
      type: object
      description: At most 500 users.
      additionalProperties: false
      required: [origin]
      properties:
        origin: {type: string, enum: [kraft, zookeeper, strimzi, jaas, list], description: Users of jaas and list can also log in with PLAIN}
        overwrite: {type: boolean, description: 'Also replace credentials that were set on the cluster, or that have another origin'}
        allow_reserved: {type: array, items: {type: string}, description: Users to import although super.users or sasl.jaas.config has their names}
        delete: {type: array, items: {type: string}, description: Users to delete if they have this origin}
        data:
          type: array
          items:
            type: object
            description: Either a password, or all credentials of the user.
            additionalProperties: false
            required: [user_name]
            properties:
              user_name: {type: string}
              password: {type: string, format: password}
              credentials:
                type: array
                items:
                  type: object
                  additionalProperties: false
                  required: [mechanism, iterations, salt, stored_key, server_key]
                  properties:
                    mechanism: {type: string, enum: [SCRAM-SHA-256, SCRAM-SHA-512]}
                    iterations: {type: integer, format: int32}
                    salt: {type: string, format: byte}
                    stored_key: {type: string, format: byte}
                    server_key: {type: string, format: byte}
    UserImportList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [HawserUserImportList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [user_name, result]
            properties:
              user_name: {type: string}
              result: {type: string, enum: [CREATED, UPDATED, DELETED, UNCHANGED, KEPT, RESERVED], description: 'KEPT: the user has other credentials, of another origin. RESERVED: see allow_reserved'}
    SetUserRequest:
      type: object
      additionalProperties: false
      required: [user_name, password]
      properties:
        user_name: {type: string}
        password: {type: string, format: password}
        mechanisms: {type: array, nullable: true, items: {type: string}}
        iterations: {type: integer, format: int32}
    User:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, user_name, credentials]
      properties:
        kind: {type: string, enum: [HawserUser]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        user_name: {type: string}
        credentials:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [mechanism, iterations]
            properties:
              mechanism: {type: string, enum: [SCRAM-SHA-256, SCRAM-SHA-512]}
              iterations: {type: integer, format: int32}
              origin: {type: string, description: 'Where an import got the credentials. Absent if they were set on this cluster, and failback once the source has them too'}
              disabled: {type: boolean, description: 'The source of a link has deleted the credentials, so they are refused here too'}
    UserList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [HawserUserList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/User'}}
    Assignment:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, consumer_group_id, consumer_id, topic_name, partition_id, partition, lag]
      properties:
        kind: {type: string, enum: [KafkaConsumerAssignment]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        consumer_group_id: {type: string}
        consumer_id: {type: string}
        topic_name: {type: string}
        partition_id: {type: integer, format: int32}
        partition: {$ref: '#/components/schemas/Related'}
        lag: {$ref: '#/components/schemas/Related'}
    AssignmentList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaConsumerAssignmentList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Assignment'}}
    Acl:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, resource_type, resource_name, pattern_type, principal, host, operation, permission]
      properties:
        kind: {type: string, enum: [KafkaAcl]}
        synced_by_link: {type: boolean, description: "hawser only. A link has copied the ACL from its source"}
        warning: {type: string, description: hawser only. Why the ACL cannot match what it seems to mean}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        resource_type: {type: string, enum: [TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID, DELEGATION_TOKEN, USER]}
        resource_name: {type: string}
        pattern_type: {type: string, enum: [LITERAL, PREFIXED]}
        principal: {type: string}
        host: {type: string}
        operation: {type: string, enum: [ALL, READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT_WRITE, CREATE_TOKENS, DESCRIBE_TOKENS, TWO_PHASE_COMMIT]}
        permission: {type: string, enum: [ALLOW, DENY]}
    AclList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaAclList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Acl'}}
    DeletedAcls:
      type: object
      additionalProperties: false
      required: [data]
      properties:
        data: {type: array, items: {$ref: '#/components/schemas/Acl'}}
    CreateAclRequest:
      type: object
      required: [resource_type, resource_name, pattern_type, principal, host, operation, permission]
      properties:
        resource_type: {type: string}
        resource_name: {type: string}
        pattern_type: {type: string}
        principal: {type: string}
        host: {type: string}
        operation: {type: string}
        permission: {type: string}
    CreateAclsRequest:
      type: object
      required: [data]
      properties:
        data: {type: array, items: {$ref: '#/components/schemas/CreateAclRequest'}}
    Consumer:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, consumer_group_id, consumer_id, instance_id, client_id, assignments]
      properties:
        kind: {type: string, enum: [KafkaConsumer]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        consumer_group_id: {type: string}
        consumer_id: {type: string}
        instance_id: {type: string, nullable: true}
        client_id: {type: string}
        assignments: {$ref: '#/components/schemas/Related'}
    ConsumerList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaConsumerList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Consumer'}}
    Lag:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, consumer_group_id, topic_name, partition_id, current_offset, log_end_offset, lag, consumer_id, instance_id, client_id]
      properties:
        kind: {type: string, enum: [KafkaConsumerLag]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        consumer_group_id: {type: string}
        topic_name: {type: string}
        partition_id: {type: integer, format: int32}
        current_offset: {type: integer, format: int64}
        log_end_offset: {type: integer, format: int64}
        lag: {type: integer, format: int64}
        consumer_id: {type: string}
        instance_id: {type: string, nullable: true}
        client_id: {type: string}
        synced_by_link: {type: string, description: 'The link that syncs this offset from its source cluster. Missing if there is none'}
    LagList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaConsumerLagList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/Lag'}}
    LagSummaryList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [KafkaConsumerGroupLagSummaryList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/LagSummary'}}
    TopicPartitions:
      type: object
      required: [topic_name]
      properties:
        topic_name: {type: string}
        partitions: {type: array, items: {type: integer, format: int32}, description: 'Missing: all partitions'}
    ResetOffsetsRequest:
      type: object
      description: Either 'to', or 'offsets'
      properties:
        to: {type: string, enum: [EARLIEST, LATEST, CURRENT, OFFSET, SHIFT, TIMESTAMP]}
        value: {type: integer, format: int64, description: 'For OFFSET an offset, for SHIFT a number of records (negative: back), for TIMESTAMP a time in ms since 1970'}
        topics: {type: array, items: {$ref: '#/components/schemas/TopicPartitions'}, description: 'Missing: all partitions on which the group has committed offsets'}
        offsets:
          type: array
          items:
            type: object
            required: [topic_name, partition_id, offset]
            properties:
              topic_name: {type: string}
              partition_id: {type: integer, format: int32}
              offset: {type: integer, format: int64}
        validate_only: {type: boolean, default: false}
    DeleteOffsetsRequest:
      type: object
      required: [topics]
      properties:
        topics: {type: array, items: {$ref: '#/components/schemas/TopicPartitions'}}
        validate_only: {type: boolean, default: false}
    ChangedOffset:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, consumer_group_id, topic_name, partition_id, current_offset, new_offset, note, synced_by_link, error_code, error_message]
      properties:
        kind: {type: string, enum: [HawserChangedOffset]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        consumer_group_id: {type: string}
        topic_name: {type: string}
        partition_id: {type: integer, format: int32}
        current_offset: {type: integer, format: int64, nullable: true, description: 'Before the change. Null: none'}
        new_offset: {type: integer, format: int64, nullable: true}
        note: {type: string, nullable: true, description: Why the new offset is not the one that was asked for}
        synced_by_link: {type: string, nullable: true, description: The link that can replace the offset with that of the source}
        error_code: {type: integer, format: int32, nullable: true}
        error_message: {type: string, nullable: true}
    ChangedOffsetList:
      type: object
      additionalProperties: false
      required: [kind, metadata, data]
      properties:
        kind: {type: string, enum: [HawserChangedOffsetList]}
        metadata: {$ref: '#/components/schemas/ListMetadata'}
        data: {type: array, items: {$ref: '#/components/schemas/ChangedOffset'}}
    LagSummary:
      type: object
      additionalProperties: false
      required: [kind, metadata, cluster_id, consumer_group_id, max_lag_consumer_id, max_lag_instance_id, max_lag_client_id, max_lag_topic_name, max_lag_partition_id, max_lag, total_lag, max_lag_consumer, max_lag_partition]
      properties:
        kind: {type: string, enum: [KafkaConsumerGroupLagSummary]}
        metadata: {$ref: '#/components/schemas/Metadata'}
        cluster_id: {type: string}
        consumer_group_id: {type: string}
        max_lag_consumer_id: {type: string}
        max_lag_instance_id: {type: string, nullable: true}
        max_lag_client_id: {type: string}
        topics:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [topic_name, lag, has_members]
            properties:
              topic_name: {type: string}
              lag: {type: integer, format: int64, description: -1 if unknown}
              has_members: {type: boolean}
              synced_by_link: {type: string}
        max_lag_topic_name: {type: string}
        max_lag_partition_id: {type: integer, format: int32}
        max_lag: {type: integer, format: int64}
        total_lag: {type: integer, format: int64}
        max_lag_consumer: {$ref: '#/components/schemas/Related'}
        max_lag_partition: {$ref: '#/components/schemas/Related'}
