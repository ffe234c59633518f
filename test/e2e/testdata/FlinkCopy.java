import java.util.Map;
import java.util.Scanner;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * FlinkCopy DIRECTORY copies the topic in to out, exactly once. It takes checkpoints only on command, so that a test knows what they have.
 * Commands on stdin: run BOOTSTRAP SINK-UID, checkpoint, savepoint (which stops the job), cancel.
 */
public class FlinkCopy {
    static String directory, saved;
    static JobClient job;

    public static void main(String[] args) {
        directory = "file://" + args[0];
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            var words = lines.nextLine().split(" ");
            try {
                switch (words[0]) {
                    case "run" -> run(words[1], words[2]);
                    case "checkpoint" -> saved = cluster().triggerCheckpoint(job.getJobID()).get();
                    case "savepoint" -> saved = job.stopWithSavepoint(false, directory, SavepointFormatType.CANONICAL).get();
                    case "cancel" -> job.cancel().get();
                }
                System.out.println("answer ok");
            } catch (Exception e) {
                System.out.println("answer " + e);
            }
        }
        Runtime.getRuntime().halt(0);
    }

    static MiniCluster cluster() throws Exception {
        var field = job.getClass().getDeclaredField("miniCluster");
        field.setAccessible(true);
        return (MiniCluster) field.get(job);
    }

    static void run(String bootstrap, String uid) throws Exception {
        var config = Configuration.fromMap(Map.of(
            "parallelism.default", "1",
            "execution.checkpointing.interval", "1000 h",
            "execution.checkpointing.dir", directory,
            "execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION",
            "execution.state-recovery.ignore-unclaimed-state", "true",
            "restart-strategy.type", "none",
            "pekko.ask.timeout", "120 s",
            "heartbeat.timeout", "300 s",
            "jobmanager.bind-host", "127.0.0.1",
            "rest.bind-address", "127.0.0.1"));
        if (saved != null) {
            config.setString("execution.state-recovery.path", saved);
        }
        var text = new SimpleStringSchema();
        var source = KafkaSource.<String>builder().setBootstrapServers(bootstrap).setTopics("in").setGroupId("enrich").setValueOnlyDeserializer(text);
        var sink = KafkaSink.<String>builder().setBootstrapServers(bootstrap).setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix("enrich").setProperty("transaction.timeout.ms", "900000")
            .setRecordSerializer(KafkaRecordSerializationSchema.<String>builder().setTopic("out").setValueSerializationSchema(text).build());
        var environment = StreamExecutionEnvironment.createLocalEnvironment(config);
        environment.fromSource(source.build(), WatermarkStrategy.noWatermarks(), "in").uid("in").sinkTo(sink.build()).uid(uid);
        job = environment.executeAsync();
        job.getJobExecutionResult().whenComplete((result, e) -> System.out.println("ended: " + e));
    }
}
