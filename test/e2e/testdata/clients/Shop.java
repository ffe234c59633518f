import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Shop BOOTSTRAP PROPERTIES-FILE FIRST-NUMBER runs applications until stdin ends. One writes orders. Two payers each write a debit and a credit in
 * one transaction, and abort every seventh. A service writes a mail for each order, at least once. Each application ends at its first error.
 * The program prints "wrote TOPIC PARTITION OFFSET VALUE" for each record that Kafka has acknowledged, or committed.
 */
public class Shop {
    private static final Properties common = new Properties();
    private static volatile boolean stopping;

    private interface Application { void run() throws Exception; }

    public static void main(String[] args) throws Exception {
        common.load(new java.io.FileReader(args[1]));
        common.put("bootstrap.servers", args[0]);
        long first = Long.parseLong(args[2]);
        var threads = List.of(start(() -> order(first)), start(() -> pay("x", first)), start(() -> pay("y", first)), start(Shop::mail));
        System.in.read();
        stopping = true;
        long deadline = System.currentTimeMillis() + 40_000;
        for (var thread : threads) {
            thread.join(Math.max(1, deadline - System.currentTimeMillis()));
        }
        System.exit(0);
    }

    private static Thread start(Application application) {
        var thread = new Thread(() -> {
            try {
                application.run();
            } catch (Exception e) {
                System.out.println("ended after " + e);
            }
        });
        thread.start();
        return thread;
    }

    private static Properties with(String... pairs) {
        var p = new Properties();
        p.putAll(common);
        for (int i = 0; i < pairs.length; i += 2) {
            p.put(pairs[i], pairs[i + 1]);
        }
        return p;
    }

    private static KafkaProducer<String, String> producer(String... pairs) {
        return new KafkaProducer<>(with(pairs), new StringSerializer(), new StringSerializer());
    }

    private static void wrote(RecordMetadata at, String value) {
        System.out.println("wrote " + at.topic() + " " + at.partition() + " " + at.offset() + " " + value);
    }

    private static void order(long first) throws Exception {
        try (var p = producer()) {
            for (long n = first; !stopping; n++) {
                wrote(p.send(new ProducerRecord<>("orders", "k" + n % 7, "" + n)).get(), "" + n);
                Thread.sleep(Long.parseLong(common.getProperty("shop.order.ms", "200")));
            }
        }
    }

    private static void pay(String name, long first) throws Exception {
        try (var p = producer("transactional.id", name, "max.block.ms", "120000")) {
            p.initTransactions();
            for (long n = first; !stopping; n++) {
                p.beginTransaction();
                RecordMetadata debit, credit;
                try {
                    debit = p.send(new ProducerRecord<>("debits", (int) (n % 3), name, name + n)).get();
                    credit = p.send(new ProducerRecord<>("credits", (int) (n / 3 % 3), name, name + n)).get();
                } catch (Exception e) {
                    p.abortTransaction();
                    throw e;
                }
                if (n % 7 == 0) {
                    p.abortTransaction();
                } else {
                    p.commitTransaction();
                    wrote(debit, name + n);
                    wrote(credit, name + n);
                }
                Thread.sleep(500);
            }
        }
    }

    private static void mail() throws Exception {
        var configs = with("group.id", "mail", "enable.auto.commit", "false", "auto.offset.reset", "earliest", "session.timeout.ms", "15000",
            "default.api.timeout.ms", "120000");
        try (var p = producer(); var c = new KafkaConsumer<>(configs, new StringDeserializer(), new StringDeserializer())) {
            c.subscribe(List.of("orders"));
            while (!stopping) {
                var values = new ArrayList<String>();
                var sent = new ArrayList<Future<RecordMetadata>>();
                for (var order : c.poll(Duration.ofMillis(500))) {
                    values.add(order.value());
                    sent.add(p.send(new ProducerRecord<>("mails", order.value(), order.value())));
                }
                for (int i = 0; i < sent.size(); i++) {
                    wrote(sent.get(i).get(), values.get(i));
                }
                if (!sent.isEmpty()) {
                    try {
                        c.commitSync();
                    } catch (org.apache.kafka.clients.consumer.CommitFailedException | org.apache.kafka.common.errors.RebalanceInProgressException e) {
                        continue; // the next owner of the partitions repeats these orders
                    }
                    Thread.sleep(300);
                }
            }
        }
    }
}
