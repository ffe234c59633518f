import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Workers BOOTSTRAP GROUP TOPIC is a share consumer that runs until stdin ends. It releases every tenth job at its first delivery.
 * It prints "got JOB" for each delivery, and "done JOB" when the broker has confirmed that it was accepted.
 */
public class Workers {
    private static volatile boolean running = true;

    public static void main(String[] args) throws Exception {
        new Thread(() -> {
            try {
                System.in.read();
            } catch (java.io.IOException ended) {
                // as the end of stdin
            }
            running = false;
        }).start();
        Map<String, Object> configs = Map.of("bootstrap.servers", args[0], "group.id", args[1], "share.acknowledgement.mode", "explicit",
            "max.poll.records", 50);
        try (var consumer = new KafkaShareConsumer<>(configs, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[2]));
            while (running) {
                var accepted = new HashMap<String, Integer>();
                for (var r : consumer.poll(Duration.ofMillis(200))) {
                    System.out.println("got " + r.value());
                    boolean fails = r.value().endsWith("0") && r.deliveryCount().orElseThrow() == 1;
                    consumer.acknowledge(r, fails ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
                    if (!fails) {
                        accepted.put(r.value(), r.partition());
                    }
                }
                consumer.commitSync().forEach((TopicIdPartition partition, java.util.Optional<?> error) -> accepted.forEach((job, number) -> {
                    if (number == partition.partition() && error.isEmpty()) {
                        System.out.println("done " + job);
                    }
                }));
            }
        }
    }
}
