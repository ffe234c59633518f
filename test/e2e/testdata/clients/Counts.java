import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/**
 * Counts records with Kafka Streams: Counts STATE-DIR. The line "BOOTSTRAP ID INPUT GUARANTEE REPARTITIONS" starts an application without local
 * state, and the next line closes it. So a test starts Java only once.
 */
public class Counts {
    public static void main(String[] args) throws Exception {
        var lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = lines.readLine()) != null && !line.equals("stop"); ) {
            var streams = application(line.split(" "), Files.createTempDirectory(Path.of(args[0]), "state"));
            streams.start();
            lines.readLine();
            streams.close(new KafkaStreams.CloseOptions().timeout(Duration.ofMinutes(1)).leaveGroup(true));
            System.out.println("closed " + line);
        }
    }

    static KafkaStreams application(String[] words, Path state) {
        Properties p = new Properties();
        p.put("bootstrap.servers", words[0]);
        p.put("application.id", words[1]);
        p.put("processing.guarantee", words[3]);
        p.put("state.dir", state.toString());
        p.put("commit.interval.ms", "100");
        p.put("main.consumer.group.instance.id", "only"); // Streams leaves its group only as a static member
        p.put("repartition.purge.interval.ms", String.valueOf(Long.MAX_VALUE / 2)); // a test's power cut cannot undo a purge
        var text = Serdes.String();
        var builder = new StreamsBuilder();
        var input = builder.stream(words[2], Consumed.with(text, text));
        var groups = Boolean.parseBoolean(words[4]) ? input.groupBy((k, v) -> "all", Grouped.with("by", text, text)) : input.groupByKey();
        groups.aggregate(() -> "0", (k, v, n) -> String.valueOf(Integer.parseInt(n) + 1),
            Materialized.<String, String>as(Stores.inMemoryKeyValueStore("store")).withKeySerde(text).withValueSerde(text));
        var streams = new KafkaStreams(builder.build(), p);
        streams.setStateListener((now, was) -> System.out.println(words[1] + " is " + now));
        return streams;
    }
}
