import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;

/**
 * An application that never creates a client twice: Keep BOOTSTRAP NAME ROLE,... [CONFIG=VALUE]... It ends with its stdin. Each role prints
 * "ROLE NUMBER" for a record that it has written or read, and "ROLE! ERROR" if it cannot continue.
 *
 * producer writes numbers to NAME-out. transactions writes each to both partitions of NAME-txn. group and assigned read the topic in, and
 * would jump to its end if they lost their position. streams copies it to NAME-out exactly once, through a state store. share reads it in a share group.
 * counts writes the number of its records for each key to NAME-out, with Kafka Streams.
 */
public class Keep {
    static Properties common = new Properties();
    static String name;

    public static void main(String[] args) throws Exception {
        common.put("bootstrap.servers", args[0]);
        name = args[1];
        for (int i = 3; i < args.length; i++) {
            String[] pair = args[i].split("=", 2);
            common.put(pair[0], pair[1]);
        }
        for (String role : args[2].split(",")) {
            new Thread(() -> {
                try {
                    switch (role) {
                        case "producer" -> produce();
                        case "transactions" -> transact();
                        case "streams" -> stream();
                        case "counts" -> count();
                        case "share" -> Share.consume();
                        default -> consume(role);
                    }
                } catch (Exception e) {
                    System.out.println(role + "! " + e + ", caused by " + e.getCause());
                }
            }).start();
        }
        System.in.read();
        Runtime.getRuntime().halt(0);
    }

    static Properties with(String... pairs) {
        Properties p = new Properties();
        p.putAll(common);
        for (int i = 0; i < pairs.length; i += 2) {
            p.put(pairs[i], pairs[i + 1]);
        }
        return p;
    }

    static void produce() throws Exception {
        var producer = new KafkaProducer<>(with(), new StringSerializer(), new StringSerializer());
        for (int n = 0; ; n++) {
            String value = String.valueOf(n);
            producer.send(new ProducerRecord<>(name + "-out", n % 2, null, value),
                (at, e) -> System.out.println(e == null ? "producer " + value : "producer! " + e));
            Thread.sleep(50);
        }
    }

    static void transact() throws Exception {
        var producer = new KafkaProducer<>(with("transactional.id", name, "max.block.ms", "600000"), new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        for (int n = 0; ; n++) {
            producer.beginTransaction();
            try {
                for (int p = 0; p < 2; p++) {
                    producer.send(new ProducerRecord<>(name + "-txn", p, null, String.valueOf(n)));
                    Thread.sleep(50);
                }
                producer.commitTransaction();
                System.out.println("transactions " + n);
            } catch (KafkaException e) {
                System.out.println("aborting after " + e + ", caused by " + e.getCause());
                producer.abortTransaction();
            }
        }
    }

    static void consume(String role) {
        Properties p = with("auto.offset.reset", "latest");
        if (role.equals("group")) {
            p.put("group.id", name);
            p.put("auto.commit.interval.ms", "500");
        } else {
            p.remove("group.protocol");
        }
        var consumer = new KafkaConsumer<>(p, new StringDeserializer(), new StringDeserializer());
        if (role.equals("group")) {
            consumer.subscribe(List.of("in"));
        } else {
            var all = List.of(new TopicPartition("in", 0), new TopicPartition("in", 1));
            consumer.assign(all);
            all.forEach(partition -> consumer.seek(partition, 0));
        }
        while (true) {
            consumer.poll(Duration.ofSeconds(1)).forEach(r -> System.out.println(role + " " + r.value()));
        }
    }

    // A class of its own, because older clients have no share consumer.
    static class Share {
        static void consume() {
            var consumer = new KafkaShareConsumer<>(with("group.id", name), new StringDeserializer(), new StringDeserializer());
            consumer.subscribe(List.of("in"));
            while (true) {
                consumer.poll(Duration.ofSeconds(1)).forEach(r -> System.out.println("share " + r.value()));
            }
        }
    }

    static void stream() {
        var builder = new StreamsBuilder();
        builder.<String, String>stream("in").groupByKey().reduce((last, next) -> next).toStream()
            .peek((key, value) -> System.out.println("streams " + value)).to(name + "-out");
        common.put("processing.guarantee", "exactly_once_v2");
        start("streams", builder);
    }

    static void count() {
        var builder = new StreamsBuilder();
        builder.<String, String>stream("in").peek((key, value) -> System.out.println("counts " + value))
            .groupByKey().count().toStream().mapValues(n -> n.toString()).to(name + "-out");
        start("counts", builder);
    }

    static void start(String role, StreamsBuilder builder) {
        String serde = Serdes.StringSerde.class.getName();
        var streams = new KafkaStreams(builder.build(), with("application.id", name,
            "default.key.serde", serde, "default.value.serde", serde, "statestore.cache.max.bytes", "0", "default.dsl.store", "in_memory"));
        streams.setUncaughtExceptionHandler(e -> {
            System.out.println(role + "! " + e + ", caused by " + e.getCause());
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.start();
    }
}
