import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Stepwise BOOTSTRAP TOPIC is a transactional producer with the commands "begin VALUE", "commit" and "abort" on stdin. */
public class Stepwise {
    public static void main(String[] args) {
        var text = new StringSerializer();
        var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", args[0], "transactional.id", args[1], "max.block.ms", 180_000,
            "transaction.timeout.ms", 600_000, "metadata.recovery.strategy", "rebootstrap"), text, text);
        producer.initTransactions();
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            var words = lines.nextLine().split(" ");
            try {
                switch (words[0]) {
                    case "begin" -> {
                        producer.beginTransaction();
                        producer.send(new ProducerRecord<>(args[1], words[1])).get();
                    }
                    case "commit" -> producer.commitTransaction();
                    case "abort" -> producer.abortTransaction();
                }
                System.out.println("answer ok");
            } catch (Exception e) {
                System.out.println("answer " + e + " " + e.getCause());
            }
        }
    }
}
